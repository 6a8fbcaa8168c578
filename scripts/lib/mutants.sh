# What `scripts/mutants` does with plans and with `--io`. Sourced, with the current directory at the top of the project.
# `work` is a folder for all files. Each mutant runs in the background with a folder `dir` of its own.

complain() { echo "scripts/mutants: $1" >>"$dir/complaints"; }

# Writes SOURCE with its CHANGE, a command of sed, to TARGET. False unless it changes exactly $lines lines (default: one).
change_line() { # RULE SOURCE CHANGE TARGET
  sed "$3" "$2" >"$4"
  [ "$(diff "$2" "$4" | grep -c '^<')" = "${lines:-1}" ] && return
  complain "$1: the change does not fit $2 any more"
  return 1
}

# Applies each change of both tables, without building anything. False if a change no longer fits its source.
check_patterns() {
  local dir=$work
  mutant() { # RULE SOURCE CHANGE TEST
    change_line "$1" "$2" "$3" "$dir/mutant" || true
  }
  . scripts/lib/mutants_plan_table.sh
  mutant() { # as in mutants_io.sh
    local source=include/redlease/detail/$2
    if [[ $2 == *.lua ]]; then source=src/$2; fi
    lines=${6:-1} change_line "$1" "$source" "$3" "$dir/mutant" || true
  }
  . scripts/lib/mutants_io_table.sh
  if grep -s . "$dir/complaints"; then
    echo "scripts/mutants: adapt these rules in scripts/lib/mutants_*_table.sh"
    return 1
  fi
  echo "scripts/mutants: all changes fit"
}

# Runs a command in the background. At most $jobs run at once.
in_turn() {
  while [ "$(jobs -rp | wc -l)" -ge "$jobs" ]; do wait -n || true; done
  "$@" &
}

# Names the tests that failed, by what GoogleTest printed.
failed_tests() { # LOG
  sed -n 's/^\[  FAILED  \] \([A-Za-z/]*\.[A-Za-z0-9/]*\).*/\1/p' "$1" | sort -u
}

# Waits for all mutants and prints what they found. False if somebody complained.
sum_up() { # COUNT
  local survived
  wait
  [ "$1" != 0 ] || { echo "scripts/mutants: no rule has such a name"; return 1; }
  for i in $(seq "$1"); do
    cat "$work/$i/row" 2>/dev/null || [ -s "$work/$i/complaints" ] ||
      echo "scripts/mutants: number $i ended without a verdict; it may not compile" >>"$work/$i/complaints"
  done
  find "$work" -name complaints -exec cat {} + | tee "$work/all"
  survived=$(wc -l <"$work/all")
  echo "scripts/mutants: $1 mutants, $survived complaints, $SECONDS s"
  [ "$survived" = 0 ]
}
