# Sets the scene for the checks of vcpkg and Conan, and goes to $work. That folder then holds `redlease`, a copy of the checkout,
# and `report`, a project with examples/report. A server is running. Sourced.
. scripts/lib/checks.sh
cd "$work"

# Prints the block of code in docs/install.md that is marked with a language, so that the checks use what readers copy.
from_guide() { # language
  awk -v start="\`\`\`$1" '
    inside && $0 == "```" { exit }
    inside { print }
    $0 == start { inside = 1 }' "$top/docs/install.md"
}

mkdir redlease report
cp -r "$top"/{CMakeLists.txt,LICENSE,*.md,cmake,docs,examples,include,packaging,src} redlease
cp redlease/examples/report/report.cpp report
from_guide cmake >report/CMakeLists.txt

export CMAKE_GENERATOR=Ninja CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$work
make_certificate IP:127.0.0.1
start_redis

check_with_tls() { # program
  check "it gets a lease over TLS" prints 'page 3 with fence' env "SSL_CERT_FILE=$work/cert.pem" "$1" rediss://127.0.0.1:6380
}

check_without_tls() { # program
  check "it gets a lease" prints 'page 3 with fence' "$1" redis://127.0.0.1:6379
  check "it says that it has no TLS" fails_with REDLEASE_TLS=ON "$1" rediss://127.0.0.1:6380
}

# After this, compiling the library fails at once. A package manager that still succeeds has taken an old binary from its cache.
break_checkout() {
  sed -i '1i #include "checkout_has_changed"' "$work"/redlease/src/*.cpp
}
