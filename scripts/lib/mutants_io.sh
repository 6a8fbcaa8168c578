# Takes the rules out of the Lua scripts and of the code that sends and reads, one by one. Fails if the named test does
# not notice, or if a line that it changes is no longer there. The table is in mutants_io_table.sh.
#
#   scripts/mutants --io [--sample N] [--seed S] [TEXT]
#
# --sample: only N rules, chosen by the seed. TEXT: only the rules whose text, source or program contains it.
if [[ $PWD == *" "* ]]; then
  echo "scripts/mutants --io changes the commands of the build, and cannot do that if a path has a space: $PWD" >&2
  exit 1
fi
install_missing "$build_packages" "$server_packages" "$test_packages python3:python3"
. scripts/lib/build.sh
. scripts/lib/mutants.sh

sample="" seed=$(date +%s) only=""
while [ $# -gt 0 ]; do
  case $1 in
    --sample) sample=$2 && shift ;;
    --seed) seed=$2 && shift ;;
    -*) sed -n 's/^#   //p' scripts/lib/mutants_io.sh >&2 && exit 2 ;;
    *) only=$1 ;;
  esac
  shift
done

rules=()
# SOURCE: below include/redlease/detail, or for Lua below src. CHANGE: a command of sed that takes the rule away. The TEST of the PROGRAM must notice.
# For the program `simulate`, TEST is `ci`: one of the seeds that CI simulates must notice. For a bug that few seeds
# reveal, it is a topology instead, and one of 1,000 seeds from --seed on must notice. A limit in seconds would make the
# verdict depend on the machine's load.
mutant() { # RULE SOURCE CHANGE PROGRAM TEST [LINES]
  if [[ "$1 $2 $4" == *"$only"* ]]; then rules+=("$(printf '%s\t' "$@")"); fi
}
. scripts/lib/mutants_io_table.sh
if [ -n "$sample" ]; then
  echo "scripts/mutants: $sample of ${#rules[@]} rules, --seed $seed"
  mapfile -t rules < <(printf '%s\n' "${rules[@]}" | awk -v seed="$seed" 'BEGIN { srand(seed) } { print rand() "\t" $0 }' |
    sort | awk -v count="$sample" 'NR <= count' | cut -f 2-)
fi
programs=$(printf '%s\n' "${rules[@]}" | cut -f 4 | sort -u)

# The tests are linked once, with a shared library. A mutant is another library for them. The library must call its own
# copies of inline functions, which may be mutated. The exception is HelperPool::get, which the simulation replaces. The linker gold
# cannot make that exception. Assertions are off, because the named test itself must notice a mutant.
binding='-Wl,-Bsymbolic-functions,--export-dynamic-symbol=*HelperPool3get*'
build=$PWD/build/mutants_io
cmake --preset default -B "$build" --log-level=WARNING -DREDLEASE_TEST_ALL=ON -G Ninja -DBUILD_SHARED_LIBS=ON -DREDLEASE_BUILD_TOOL=OFF \
  -DREDLEASE_BUILD_EXAMPLES=OFF -DREDLEASE_BUILD_BENCH=OFF -DREDLEASE_INSTALL=OFF -DREDLEASE_ASSERTIONS=OFF -DCMAKE_CXX_FLAGS= \
  -DCMAKE_CXX_FLAGS_DEBUG=-g0 -DCMAKE_SHARED_LINKER_FLAGS="$binding" -DREDLEASE_HAS_gold=OFF -Wno-unused-cli >/dev/null
# shellcheck disable=SC2086 # several words
cmake --build "$build" --parallel "$jobs" --target redlease_whole $programs >"$build/log" || { tail -n 30 "$build/log"; exit 1; }
library=tests/libredlease_whole.so
detail=include/redlease/detail
program() { find "$build/tests" -name "$1" -type f -perm -u+x; }

work=$build/changed
rm -rf "$work"
mkdir "$work"
trap 'rm -rf "$work"' EXIT
cmake -Dwhole="$work/lua" -P cmake/embed_lua.cmake

# Seconds for one test. Each takes far less.
limit=60

# Runs tests of a program, with the library in DIR. False if one fails; the output is in DIR/log.
run() { # DIR PROGRAM FILTER
  LD_LIBRARY_PATH="$1" timeout --kill-after=5 "$limit" "$2" --gtest_filter="$3" >"$1/log" 2>&1
}

# A script is text inside the programs, next to its digest. Both are replaced there, so nothing is compiled.
change_script() { # RULE SOURCE CHANGE PROGRAM
  mkdir -p "$dir/cmake" "$dir/src"
  cp cmake/embed_lua.cmake "$dir/cmake"
  cp -r src/lua "$dir/src"
  change_line "$1" "src/$2" "$3" "$dir/src/$2" || return
  cmake -Dwhole="$dir/lua" -P "$dir/cmake/embed_lua.cmake"
  cp "$build/$library" "$4" "$dir"
  python3 scripts/lib/replace_lua.py "$work/lua" "$dir/lua" "$dir/$(basename "$library")" "$dir/$(basename "$4")"
}

# Compiles what includes the changed file, and links the library again. The library is compiled in groups of sources: each
# object has a file that includes them.
change_source() { # RULE SOURCE CHANGE
  local object name="" command link
  cp -rs "$PWD/include" "$dir/include"
  rm "$dir/$detail/$2"
  change_line "$1" "$detail/$2" "$3" "$dir/$detail/$2" || return
  link=$(ninja -C "$build" -t commands "$library" | tail -n 1)
  link=${link/ -o $library/ -o $dir/$(basename "$library")}
  for object in $(ninja -C "$build" -t deps | awk -v source="/$detail/$2" '
    /^[^ ]/ { object = $1; sub(":$", "", object) }
    object ~ /redlease_whole/ && substr($1, length($1) - length(source) + 1) == source { print object }'); do
    name=$(basename "$object" .o)
    sed "s|$PWD/include/|$dir/include/|" "$build/${object%.o}" >"$dir/$name"
    command=$(ninja -C "$build" -t commands "$object" | tail -n 1 |
      sed "s| -MD||; s| -M[TF] [^ ]*||g; s|-I$PWD/include|-I$dir/include|; s| -o .*| -o $dir/$name.o -c $dir/$name|")
    (cd "$build" && sh -c "$command") || return
    link=${link/ $object/ $dir/$name.o}
  done
  [ -n "$name" ] && (cd "$build" && sh -c "$link")
}

# Prints the first violation, and how long it took to find.
search() { # PROGRAM TEST
  local began=$SECONDS check found command=("$1" --topology "$2" --seed "$seed" --runs 1000)
  if [ "$2" = ci ]; then command=("$1" --seed 1 --runs 100); fi
  LD_LIBRARY_PATH="$dir" "${command[@]}" >"$dir/log" 2>&1 || true
  check=$(sed -n '/VIOLATION/ { s/.*VIOLATION *//p; q }' "$dir/log")
  found=$(sed -n '/^seed .* failed/ { s/^seed \([0-9]*\).*/\1/p; q }' "$dir/log")
  [ -n "$check" ] && echo "${check:0:80}: seed $found, after $((SECONDS - began)) s" &&
    "$(program simulate)" --topology "${2/#ci/all}" --seed "$found" --runs 1 >/dev/null
}

one() { # DIR RULE SOURCE CHANGE PROGRAM TEST [LINES]
  local dir=$1 rule=$2 source=$3 program test=$6 lines=${7:-1} rc=0
  mkdir "$dir"
  program=$(program "$5")
  case $source in
    *.lua) change_script "$rule" "$source" "$4" "$program" && program=$dir/$5 ;;
    *) change_source "$rule" "$source" "$4" ;;
  esac >"$dir/log" 2>&1 || {
    [ -e "$dir/complaints" ] || complain "$rule: cannot be built: $(grep -m 1 -i error "$dir/log")"
    return 0
  }
  [ "$5" = simulate ] || run "$dir" "$program" "$test" || rc=$?
  if [ "$5" = simulate ]; then
    test=$(search "$program" "$test") || complain "$rule: no seed fails only with the mutant"
  elif [ "$rc" = 0 ] || ! grep -qF "[ RUN      ] $test" "$dir/log"; then
    complain "$rule: $test does not notice"
  elif [ "$rc" = 124 ] || [ "$rc" = 137 ]; then
    complain "$rule: $test hangs, so it has not noticed"
  fi
  echo "| $rule | \`$source\` | \`$test\` |" >"$dir/row"
  rm -rf "$dir/lua" "$dir/src" "$dir/include" "$dir"/*.cxx* "$dir"/*.so "$dir/$5"
}

# Without a mutant all of them pass.
for name in $programs; do
  if [ "$name" = simulate ]; then continue; fi
  filter=$(printf '%s\n' "${rules[@]}" | awk -F '\t' -v name="$name" '$4 == name { print $5 }' | sort -u | paste -sd :)
  limit=600 run "$work" "$(program "$name")" "$filter" || {
    failed_tests "$work/log"
    echo "scripts/mutants: $name fails without a mutant too"
    exit 1
  }
done
echo "scripts/mutants: built, and all tests pass without a mutant, after $SECONDS s"

count=0
for rule in "${rules[@]}"; do
  IFS=$'\t' read -r -a words <<<"$rule"
  count=$((count + 1))
  in_turn one "$work/$count" "${words[@]}"
done
sum_up "$count"
