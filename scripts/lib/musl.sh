# Builds the dependencies of the library and its tests for musl, since Debian has them only for glibc. Sourced, after packages.sh.

# Nothing is optimized, since that would take longer than the tests do.
build_with_cmake_for_musl() { # source folder, arguments of cmake
  cmake -S "$1" -B "$1/build" --toolchain "$PWD/packaging/toolchains/musl.cmake" -Wno-unused-cli \
    -DCMAKE_INSTALL_PREFIX="$REDLEASE_TARGET_ROOT/usr" -DCMAKE_BUILD_TYPE=None -DCMAKE_CXX_FLAGS=-g0 \
    -DBUILD_SHARED_LIBS=OFF -DCMAKE_POSITION_INDEPENDENT_CODE=ON "${@:2}"
  cmake --build "$1/build" --parallel "$jobs" --target install
}

build_hiredis() { build_with_cmake_for_musl "$1" -DDISABLE_TESTS=ON -DCMAKE_POLICY_VERSION_MINIMUM=3.10; }
build_fmtlib() { build_with_cmake_for_musl "$1" -DFMT_TEST=OFF -DFMT_DOC=OFF; }
build_googletest() { build_with_cmake_for_musl "$1" -DBUILD_GMOCK=OFF; }

# Engines and secure memory need the kernel's headers, which musl-gcc does not see. The rest is left out to save time.
build_openssl() ( # source folder
  cd "$1"
  ./Configure linux-x86_64 CC=musl-gcc CFLAGS=-O0 --prefix="$REDLEASE_TARGET_ROOT/usr" --libdir=lib no-shared \
    no-{engine,secure-memory} no-{cmp,cms,ct,dtls,legacy,module,srp,tests,ts}
  make -j "$jobs" install_dev
)

# Installs in REDLEASE_TARGET_ROOT what is not there yet.
build_dependencies_for_musl() {
  local root=$REDLEASE_TARGET_ROOT package
  download_sources "$root/sources/trixie" trixie hiredis fmtlib googletest
  download_sources "$root/sources/bookworm" bookworm openssl
  for package in hiredis fmtlib googletest openssl; do
    if [ -e "$root/$package.installed" ]; then continue; fi
    echo "building $package for musl; the output is in $root/$package.log"
    mkdir -p "$root/$package"
    tar -xf "$root"/sources/*/"$package"_*.orig.tar.?z -C "$root/$package" --strip-components 1
    "build_$package" "$root/$package" >"$root/$package.log"
    rm -r "${root:?}/$package"
    touch "$root/$package.installed"
  done
}
