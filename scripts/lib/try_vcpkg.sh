# The checks of `scripts/package try-vcpkg`. They follow docs/install.md, in a network of their own. The arguments are the folder
# in which vcpkg is installed, a folder with the source archives of fmt and hiredis, and the number of jobs.
set -euo pipefail
. scripts/lib/package_managers.sh
archives=$2
export VCPKG_ROOT=$work/vcpkg VCPKG_MAX_CONCURRENCY=$3 VCPKG_BINARY_SOURCES="clear;files,$work/binaries,readwrite"
export VCPKG_FORCE_SYSTEM_BINARIES=1 VCPKG_DISABLE_METRICS=1

# vcpkg builds inside its root folder, so each run gets a new one.
mkdir -p vcpkg/ports
cp -r "$1"/share/vcpkg/{.vcpkg-root,LICENSE.txt,scripts,triplets} vcpkg
cp -r "$1"/share/vcpkg/ports/vcpkg-cmake{,-config} vcpkg/ports
ln -s "$1/bin/vcpkg" vcpkg/vcpkg

# Optimization would take three times as long, and prove nothing about the port. With equal flags, ccache also compiles only once
# for Debug and Release.
echo 'set(VCPKG_CMAKE_CONFIGURE_OPTIONS -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DCMAKE_CXX_FLAGS_RELEASE=-O0 -DCMAKE_UNITY_BUILD=ON)' |
  tee -a vcpkg/triplets/x64-linux.cmake >>vcpkg/triplets/community/arm64-linux.cmake

# The registry's ports of our dependencies download their sources, so others stand in for them.
add_port() { # name; the portfile comes from standard input
  mkdir "vcpkg/ports/$1"
  cat >"vcpkg/ports/$1/portfile.cmake"
  printf '{"name": "%s", "version": "0", "dependencies": ["vcpkg-cmake", "vcpkg-cmake-config"]}' "$1" >"vcpkg/ports/$1/vcpkg.json"
}

# As in the registry, this gives a static library for Debug and another for Release, with the authors' own CMake package.
add_port_from_archive() { # name, archive, options of CMake
  add_port "$1" <<END
set(VCPKG_POLICY_EMPTY_PACKAGE enabled)  # turns off vcpkg's checks of the layout
vcpkg_extract_source_archive(sources ARCHIVE "$2")
vcpkg_cmake_configure(SOURCE_PATH "\${sources}" OPTIONS -DCMAKE_UNITY_BUILD=OFF ${*:3})
vcpkg_cmake_install()
vcpkg_cmake_config_fixup(CONFIG_PATH lib/cmake/$1)
vcpkg_fixup_pkgconfig()
END
}
add_port_from_archive fmt "$archives"/fmtlib_*.orig.tar.* -DFMT_DOC=OFF -DFMT_TEST=OFF
add_port_from_archive hiredis "$archives"/hiredis_*.orig.tar.* -DDISABLE_TESTS=ON -DCMAKE_POLICY_VERSION_MINIMUM=3.10
add_port openssl <<<'set(VCPKG_POLICY_EMPTY_PACKAGE enabled)' # CMake then finds the system's

make_port() { cmake -DPORTS=ports -P ../redlease/packaging/vcpkg/make_port.cmake; }

build_report() { # build type
  if ! cmake -B build -DCMAKE_BUILD_TYPE="$1" -DVCPKG_OVERLAY_PORTS=ports -DVCPKG_INSTALL_OPTIONS=--enforce-port-checks \
    --toolchain "$VCPKG_ROOT/scripts/buildsystems/vcpkg.cmake"; then
    grep -h -i -A 3 error "$VCPKG_ROOT"/buildtrees/*/*-{out,err}.log
    return 1
  fi
  cmake --build build
}

links() { # regular expression
  prints "$1" ninja -C build -t commands report
}

cd report
from_guide json >vcpkg.json
check "make_port.cmake writes the port" make_port
check "examples/report builds for Release" build_report Release
check "it links the release build of fmt" links 'linux/lib/libfmt\.a'
check_with_tls build/report

rm -r build
touch ../redlease/src/*.cpp
check "the port is written again from the same sources" make_port
check "the program builds for Debug, with all six ports from the binary cache" prints 'Restored 6 package' build_report Debug
check "it links the debug build of fmt" links 'linux/debug/lib/libfmtd\.a'
check_with_tls build/report

echo '{"dependencies": [{"name": "redlease", "default-features": false}]}' >vcpkg.json
check "the program builds without the feature tls" build_report Release
check_without_tls build/report

break_checkout
check "the port is written from a changed checkout" make_port
check "vcpkg compiles the changed sources" fails_with checkout_has_changed build_report Release
