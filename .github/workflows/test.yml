# This workflow has never run: it was only checked with actionlint. The project's complete checks are in .ci/run.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-24.04
    container:
      image: debian:forky  # for g++ 16
      options: --init
    timeout-minutes: 30
    steps:
      - name: Install the compiler, Git and the authorities
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates g++ git unzip
      - uses: actions/checkout@v4
      - uses: lukka/get-cmake@latest
      - name: Build and test the library and the tool
        run: scripts/test
      # scripts/test has built these programs, but has skipped their long tests. Its option --all would run them too, but would
      # also install and build much else.
      - name: Test paused processes, bad networks, power cuts and contention
        env:
          REDLEASE_REQUIRE_SERVER: 1
        run: |
          build/default/tests/robustness/safety/safety_test
          build/default/tests/robustness/safety/quorum/safety_quorum_test

  # The tool and the tests need Linux, so this job builds the library and runs examples/report with it.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - name: Install the dependencies
        run: brew install cmake llvm hiredis fmt openssl@3 valkey
      # The library needs std::stop_token, which libc++ has from version 20 on. Xcode 16 comes with an older one.
      - name: Use Homebrew's LLVM
        run: |
          llvm=$(brew --prefix llvm)
          {
            echo "CXX=$llvm/bin/clang++"
            echo "LDFLAGS=-L$llvm/lib/c++ -Wl,-rpath,$llvm/lib/c++"
            echo "CMAKE_PREFIX_PATH=$RUNNER_TEMP/prefix:$(brew --prefix)"
          } >>"$GITHUB_ENV"
      - name: Build and install the library
        run: |
          cmake -B build/library -DCMAKE_BUILD_TYPE=Release -DREDLEASE_TLS=ON -DCMAKE_INSTALL_PREFIX="$RUNNER_TEMP/prefix"
          cmake --build build/library --parallel 3
          cmake --install build/library
      - name: Build a program against the installation
        run: |
          cat >examples/report/CMakeLists.txt <<'END'
          cmake_minimum_required(VERSION 4.4)
          project(report LANGUAGES CXX)
          find_package(redlease 0.1 REQUIRED)
          add_executable(report report.cpp)
          target_link_libraries(report PRIVATE redlease::redlease)
          END
          cmake -S examples/report -B build/report
          cmake --build build/report
      # The program retries for 5 s, which gives the server time to start.
      - name: Run it without and with a server
        run: |
          build/report/report memory:
          valkey-server --bind 127.0.0.1 --save '' --daemonize yes
          build/report/report redis://127.0.0.1:6379
