#!/usr/bin/env bash
# Which failed tests scripts/test runs again. Each case fails once and would pass the second time.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../../scripts/lib/tests.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

expect() { # status of run_tests, label of the test, what its first run does
  local status=0
  rm -f "$work/ran"
  echo "[ -e ran ] && exit; touch ran; $3; exit 1" >"$work/test.sh"
  printf 'add_test(case sh test.sh)\nset_tests_properties(case PROPERTIES LABELS %s)\n' "$2" >"$work/CTestTestfile.cmake"
  run_tests "$work" --test-dir "$work" >"$work/output" || status=$?
  if [ "$status" != "$1" ]; then
    echo "status $status with the label $2 after: $3"
    exit 1
  fi
}

late="echo Only time limits were missed."
expect 0 timing "$late"
grep -q '^repeated .*: case$' "$work/output"
expect 1 timing "$late; rm ran"
expect 1 other "$late"
expect 1 timing "echo wrong result"
expect 1 timing "$late; kill -KILL \$\$"
expect 1 timing "echo WARNING: ThreadSanitizer: data race; $late"
