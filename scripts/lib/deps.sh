# Installs what is missing, and asks nobody for anything when all is there. Sourced.

# package, and the command that makes it unnecessary ("-": only the package itself will do)
build_packages="ninja-build:ninja libfmt-dev:- libhiredis-dev:- libssl-dev:-"
tool_packages="libcli11-dev:- nlohmann-json3-dev:-"
server_packages="redis-server:redis-server"
peer_packages="python3-redis:- php-cli:php php-redis:- php-symfony-lock:-"
packaging_packages="dpkg-dev:dpkg-shlibdeps file:file git:git lowdown:lowdown"
package_manager_packages="ccache:ccache iproute2:ip openssl:openssl pkg-config:pkg-config"
test_packages="libgtest-dev:- liblua5.1-0-dev:- openssl:openssl tzdata:-"
example_packages="libsqlite3-dev:-"
cookbook_packages="libpq-dev:- libuv1-dev:- postgresql:-"
# Debian 12's default Boost is too old.
boost_package=$(grep -qsx VERSION_CODENAME=bookworm /etc/os-release && echo libboost1.81-dev || echo libboost-dev)
asio_packages="libasio-dev:- $boost_package:-"
optional_test_packages="$asio_packages $peer_packages $packaging_packages $example_packages $cookbook_packages ccache:ccache binutils:nm
  libbenchmark-dev:- libspdlog-dev:- prometheus:prometheus prometheus:promtool lintian:lintian mandoc:mandoc pkg-config:pkg-config tmux:tmux zsh:zsh"
# The static OpenSSL of Debian 13 needs zlib and zstd, which CMake learns from pkg-config.
static_packages="pkg-config:pkg-config zlib1g-dev:- libzstd-dev:-"
arm64_packages="patchelf:patchelf openssl:openssl"
musl_packages="musl-tools:musl-gcc make:make perl:- xz-utils:xz openssl:openssl"
count_packages="valgrind:valgrind strace:strace"
docs_packages="doxygen:doxygen universal-ctags:ctags-universal"
coverage_packages="llvm-22:llvm-cov-22"
clang_packages="clang-22:clang++-22 libclang-rt-22-dev:- llvm-22:llvm-symbolizer-22"
lint_packages="clang-22:clang++-22 clang-tidy-22:clang-tidy-22 clang-format-22:clang-format-22 lua-check:luacheck"

installed() { # package command
  if [ "$2" != - ] && command -v "$2" >/dev/null; then return 0; fi
  [ "$(dpkg-query -W -f '${db:Status-Abbrev}' "$1" 2>/dev/null)" = "ii " ]
}

as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

# Installs packages, and neither starts nor enables the services in them: the tests start servers of their own. Services that
# were there before stay as they are. Runs as root, in a shell of its own, which cleans up however it ends.
install_without_services() { # package...
  local service new=""
  if [ ! -e /usr/sbin/policy-rc.d ]; then
    trap 'rm -f /usr/sbin/policy-rc.d' EXIT
    trap 'exit 1' HUP INT TERM # when apt-get has ended
    printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
    chmod 755 /usr/sbin/policy-rc.d
  fi
  for service in redis-server prometheus postgresql; do
    systemctl cat "$service" >/dev/null 2>&1 || new+=" $service"
  done
  # Without Pattern-Only, apt-get reads an unknown name such as g++-16 as a regular expression, and installs all that matches.
  apt-get update -qq && apt-get install -y -qq --no-install-recommends -o APT::Cmd::Pattern-Only=true "$@" >/dev/null || return
  for service in $new; do
    if systemctl cat "$service" >/dev/null 2>&1; then systemctl disable -q "$service"; fi
  done
}

# Without Debian's tools, we cannot tell whether a library is installed, so we leave that to CMake. But CMake does not look for
# the server, whose absence would show only after the whole build.
go_on_without_apt() { # " package ..."
  echo "There is no apt-get, so nothing is installed for you. This script needs what Debian has in these packages:$1" >&2
  local server=${REDLEASE_TEST_SERVER:-redis-server}
  if [[ "$1 " == *" redis-server "* ]] && ! command -v "${server%% *}" >/dev/null; then
    echo "The server ${server%% *} was not found. Install Redis, or Valkey with its commands redis-server and redis-cli." \
      "REDLEASE_TEST_SERVER can name another server, such as valkey-server." >&2
    return 1
  fi
  echo "Going on. CMake will say if a library is missing." >&2
}

# The compiler and CMake of most distributions are too old, so we do not install them. export.hpp knows which compilers will do.
require_compiler_and_cmake() {
  local needed=""
  ${CXX:-c++} ${CXXFLAGS:-} -std=c++23 -w -E -x c++ include/redlease/export.hpp &>/dev/null ||
    needed="g++ 16 (or clang++ 22, named by CXX)"
  [[ $(cmake --version 2>/dev/null) =~ version\ ([0-9]+)\.([0-9]+) ]] && ((BASH_REMATCH[1] * 1000 + BASH_REMATCH[2] >= 4004)) ||
    needed+="${needed:+ and }CMake 4.4"
  [ -n "$needed" ] || return 0
  echo "redlease needs $needed, or newer. Nothing was installed. \"Requirements\" in docs/install.md says what to do." >&2
  return 1
}

install_missing() { # "package:command ..." ...
  local pair missing=""
  if [[ $* == *"$build_packages"* ]]; then require_compiler_and_cmake || return; fi
  for pair in $*; do
    installed "${pair%%:*}" "${pair#*:}" || missing="$missing ${pair%%:*}"
  done
  [ -n "$missing" ] || return 0
  if ! command -v apt-get >/dev/null; then
    go_on_without_apt "$missing"
    return
  fi
  if [ "$(id -u)" -ne 0 ] && ! command -v sudo >/dev/null; then
    echo "These are missing:$missing. Install them, or run this as root." >&2
    return 1
  fi
  echo "Installing:$missing"
  if ! as_root env DEBIAN_FRONTEND=noninteractive bash -c "$(declare -f install_without_services)
    install_without_services $missing"; then
    echo "apt-get could not install:$missing" >&2
    return 1
  fi
}
