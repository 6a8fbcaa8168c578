# Runs CTest with short output. Sourced, in a shell with `set -o pipefail`.

# Each test prints its file and its command before it begins. Some programs run all their tests in one process, so this drops
# those lines again for the tests that have passed.
drop_passed_locations() {
  sed -uE '/^\[ SOURCE   \]/ { N; N; /\n\[       OK \]/d; }'
}

# Shows progress and the output of failed tests, and writes their names to the file.
show_tests() { # file
  local line room=0 tenth=0
  local result='^ *([0-9]+)/([0-9]+) Test +#[0-9]+: ([^ ]+) (.*)$'
  while IFS= read -r line; do
    if [[ $line =~ $result ]]; then
      case ${BASH_REMATCH[4]} in
        *" Passed "* | *"***Skipped"* | *"(Disabled)"*) room=0 ;;
        *)
          room=100
          echo "${BASH_REMATCH[3]}" >>"$1"
          echo "$line"
          ;;
      esac
      if ((10 * BASH_REMATCH[1] / BASH_REMATCH[2] > tenth)); then
        tenth=$((10 * BASH_REMATCH[1] / BASH_REMATCH[2]))
        echo "testing: ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}"
      fi
    elif [[ $line =~ ^\ +Start\ +[0-9]+:|%\ tests\ passed ]]; then
      room=0
    else
      case $line in
        "" | "[ RUN      ]"* | "[       OK ]"* | "[---"* | "[==="*) continue ;;
      esac
      if ((room-- > 0)); then echo "    $line"; fi
    fi
  done
}

run_tests() { # build folder, ctest arguments
  local log=$1/ctest.log failed=$1/failed.txt status=0 passed skipped
  shift
  : >"$failed"
  ctest "$@" --output-on-failure --no-tests=error 2>&1 | tee "$log" | drop_passed_locations | show_tests "$failed" || status=1
  if [ "$status" != 0 ] && [ ! -s "$failed" ]; then tail -n 20 "$log"; fi # CTest itself failed
  grep -m 1 '^Left out' "$log" || true
  sed 's/^/failed: /' "$failed"
  # A test that is left out is disabled, and CTest's progress counts it too.
  passed=$(grep -cE 'Test +#.* Passed ' "$log" || true)
  skipped=$(grep -cE 'Test +#.*\*\*\*(Skipped|Not Run \(Disabled\))' "$log" || true)
  echo "$((passed + $(wc -l <"$failed") + skipped)) tests: $passed passed, $(wc -l <"$failed") failed, $skipped skipped"
  if [ "$status" != 0 ]; then echo "The whole output is in $log"; fi
  return "$status"
}
