# One way to build and test for all scripts. Sourced, with the current directory at the top of the project.

if command -v ninja >/dev/null; then export CMAKE_GENERATOR="${CMAKE_GENERATOR:-Ninja}"; fi
if command -v ccache >/dev/null; then export CMAKE_CXX_COMPILER_LAUNCHER="${CMAKE_CXX_COMPILER_LAUNCHER:-ccache}"; fi
# What ccache needs to know a source again that is compiled with a precompiled header.
export CCACHE_SLOPPINESS="${CCACHE_SLOPPINESS:-pch_defines,time_macros}"
# Otherwise ccache reuses a precompiled header after a change to a comment, and g++ then ignores that file's #pragma once.
export CCACHE_COMMENTS=1
# Otherwise ccache runs the preprocessor once more for each source that it does not know.
export CCACHE_DEPEND=1
# Otherwise ccache reads the large precompiled header again for each source.
export CCACHE_INODECACHE=1

# A test whose server is missing fails instead of being skipped.
export REDLEASE_REQUIRE_SERVER=1

. scripts/lib/tests.sh

# On a terminal, Ninja keeps its progress in one line. In a log, every tenth step is enough.
show_build() { sed -unE '/^\[[0-9]+\/[0-9]+\] /!p; s/^\[([0-9]+0)\/([0-9]+)\] .*/building: \1 of \2/p'; }

configure() { # preset [cmake arguments]
  cmake --log-level=WARNING --preset "$@" >/dev/null
}

build_targets() { # preset [arguments of cmake --build]
  local command=(cmake --build --preset "$@" --parallel "$jobs")
  if [ -t 1 ]; then "${command[@]}"; else "${command[@]}" | show_build; fi
}

build() { # preset [cmake arguments]
  configure "$@" && build_targets "$1"
}

build_and_test() { # preset [cmake arguments]
  build "$@" && run_tests "build/$1" --preset "$1"
}
