# For the tests of the cookbook's programs. Sourced. Gives them $program and an empty directory, $dir.
set -euo pipefail
program=$1
dir=$(mktemp -d)
trap 'jobs -p | xargs -r kill -KILL 2>/dev/null || true; rm -rf "$dir"' EXIT

fail() {
  echo "not as it should be: $*" >&2
  find "$dir" -maxdepth 1 -type f -not -name '*.sqlite*' -exec head -v -n 50 {} + >&2
  exit 1
}

# Waits until a file has so many lines with a text.
await() { # file text [lines]
  local end=$((SECONDS + 30))
  while [ "$SECONDS" -lt "$end" ]; do
    if [ "$(grep -cs -- "$2" "$1")" -ge "${3:-1}" ]; then return; fi
    sleep 0.025
  done
  fail "after 30 s, $1 does not say: $2"
}

# Prints a line, and keeps its output open until the file $dir/LINE.end exists.
line_until_end() { # line
  echo "$1"
  while [ -d "$dir" ] && [ ! -e "$dir/$1.end" ]; do sleep 0.025; done
}

# Prints a line, but not before `tell CUE` has been called. Until then, a program that reads the line stays where it is.
line_when_told() { # cue line
  while [ -d "$dir" ] && [ ! -e "$dir/$1.cue" ]; do sleep 0.025; done
  echo "$2"
}
tell() { touch "$dir/$1.cue"; } # cue

redis() { redis-cli -s "${REDLEASE_URL#unix://}" "$@"; }
