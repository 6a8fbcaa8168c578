# Runs CTest with short output. Sourced, in a shell with `set -o pipefail`.

# Shows progress and the output of failed tests. Writes the name of each failed test to the file, behind "late" if it only
# missed time limits (tests/support/main.cpp says so in its last line), and else behind "wrong".
show_tests() { # file
  local line name="" kind repeatable shown tenth=0
  local result='^ *([0-9]+)/([0-9]+) Test +#[0-9]+: ([^ ]+) (.*)$'
  end_failure() {
    if [ -n "$name" ]; then echo "$kind $name" >>"$1"; fi
    name=""
  }
  while IFS= read -r line; do
    if [[ $line =~ $result ]]; then
      end_failure "$1"
      case ${BASH_REMATCH[4]} in
        *" Passed "* | *"***Skipped"* | *"(Disabled)"*) ;;
        *)
          name=${BASH_REMATCH[3]} kind=wrong shown=0 repeatable=wrong
          if [[ $line == *"***Failed"* ]]; then repeatable=late; fi # and not by a signal or a timeout
          echo "$line"
          ;;
      esac
      if ((10 * BASH_REMATCH[1] / BASH_REMATCH[2] > tenth)); then
        tenth=$((10 * BASH_REMATCH[1] / BASH_REMATCH[2]))
        echo "testing: ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}"
      fi
    elif [[ $line =~ ^\ +Start\ +[0-9]+:|%\ tests\ passed ]]; then
      end_failure "$1"
    elif [ -n "$name" ] && [ -n "$line" ]; then
      kind=wrong
      case $line in
        *Sanitizer* | *"runtime error:"*) repeatable=wrong ;;
        "Only time limits were missed.") kind=$repeatable ;;
        "[ RUN      ]"* | "[       OK ]"* | "[---"* | "[==="*) continue ;;
      esac
      if ((shown++ < 100)); then echo "    $line"; fi
    fi
  done
  end_failure "$1"
}

# A failure counts. The one exception: if all failed tests have the label `timing` and only missed time limits, they run once
# more, one at a time, and the summary names them.
run_tests() { # build folder, ctest arguments
  local log=$1/ctest.log failed=$1/failed.txt repeated="" status=0
  shift
  : >"$log" >"$failed"
  ctest "$@" --output-on-failure --no-tests=error 2>&1 | tee -a "$log" | show_tests "$failed" || status=1
  if [ -s "$failed" ] &&
    ! grep -qvxFf <(ctest "$@" -N -L '^timing$' | sed -nE 's/^ *Test +#[0-9]+: ([^ ]+).*/late \1/p') "$failed"; then
    repeated=$(sed 's/^late /repeated after a missed time limit: /' "$failed") status=0
    : >"$failed"
    ctest "$@" --output-on-failure --rerun-failed --parallel 1 2>&1 | tee -a "$log" | show_tests "$failed" || status=1
  fi
  if [ "$status" != 0 ] && [ ! -s "$failed" ]; then tail -n 20 "$log"; fi # CTest itself failed
  grep -m 1 '^Left out' "$log" || true
  if [ -n "$repeated" ]; then echo "$repeated"; fi
  sed 's/^[a-z]* /failed: /' "$failed"
  echo "$(grep -cE 'Test +#.* Passed ' "$log") passed, $(wc -l <"$failed") failed, $(grep -cF '***Skipped' "$log") skipped"
  if [ "$status" != 0 ]; then echo "The whole output is in $log"; fi
  return "$status"
}
