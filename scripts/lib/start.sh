# Every script sources this file first. It answers --help with the comment at the top of the script, goes to the top of the
# project, and defines install_missing and the number of jobs.

help=$(sed -nE '2,/^[^#]/s/^# ?//p' "$0")
help+=$'\n\nOn Debian and Ubuntu, the script first installs the packages that it needs.'
for argument in "$@"; do
  case $argument in -h | --help) echo "$help" && exit ;; esac
done

usage_error() {
  echo "$help" >&2
  exit 2
}

jobs="${REDLEASE_JOBS:-$(nproc)}"
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit
. scripts/lib/deps.sh
