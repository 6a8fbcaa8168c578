# The checks of `scripts/package try-conan`. They follow docs/install.md, in a network of their own. The arguments are the folder
# in which Conan is installed, a folder in which fmt, hiredis and OpenSSL are installed, and the number of jobs.
set -euo pipefail
. scripts/lib/package_managers.sh
PATH=$PATH:$1/bin
libraries=$2
export CONAN_HOME=$work/conan

check "$(conan --version) detects a profile" conan profile detect
conan remote disable '*' >/dev/null
echo 'compiler: {gcc: {version: ["16"]}}' >conan/settings_user.yml # Conan 2.26 does not know it yet
# Optimization would take three times as long, and prove nothing about the recipe.
cat >>conan/global.conf <<END
tools.build:jobs=$3
tools.cmake.cmaketoolchain:generator=Ninja
tools.cmake.cmaketoolchain:extra_variables={"CMAKE_CXX_FLAGS_RELEASE": "-O0", "CMAKE_UNITY_BUILD": "ON"}
END

# Makes a package of an installed library, which stands in for ConanCenter's and has the same names in CMake. Declaring the
# library as a platform requirement would be shorter, but redlease would then not be built with the files that Conan generates.
add_package() { # name, its name in CMake, a Python dictionary from its libraries to their targets
  local version
  version=$(PKG_CONFIG_LIBDIR=$libraries/lib/pkgconfig pkg-config --modversion "$1")
  cat >"$1.py" <<END
from conan import ConanFile
from conan.tools.files import copy

targets = $3

class StandIn(ConanFile):
    package_type = "shared-library"

    def package(self):
        copy(self, "include/$1/*", "$libraries", self.package_folder)
        for library in targets:
            copy(self, f"lib/lib{library}.so*", "$libraries", self.package_folder)

    def package_info(self):
        self.cpp_info.set_property("cmake_file_name", "$2")
        for library, target in targets.items():
            self.cpp_info.components[library].libs = [library]
            self.cpp_info.components[library].set_property("cmake_target_name", target)
END
  check "$1 $version becomes a package" conan create "$1.py" --name "$1" --version "$version"
}
add_package fmt fmt '{"fmt": "fmt::fmt"}'
add_package hiredis hiredis '{"hiredis": "hiredis::hiredis"}'
add_package openssl OpenSSL '{"ssl": "OpenSSL::SSL", "crypto": "OpenSSL::Crypto"}'

build_report() { # options of conan install
  rm -rf build
  conan export ../redlease/packaging/conan &&
    conan install . -s compiler.cppstd=23 --build=missing --output-folder=build "$@" &&
    cmake -B build -DCMAKE_BUILD_TYPE=Release --toolchain conan_toolchain.cmake &&
    cmake --build build
}

cd report
from_guide ini >conanfile.txt
check "examples/report builds" build_report
for package in fmt hiredis OpenSSL; do
  check "the library was built with Conan's $package, not the system's" \
    grep -r --include CMakeCache.txt "^${package}_DIR:PATH=$CONAN_HOME/" "$CONAN_HOME"
done
check_with_tls build/report

check "the program builds with the shared library, without TLS" build_report -o 'redlease/*:shared=True' -o 'redlease/*:with_tls=False'
check "it needs that library" prints 'NEEDED.*libredlease' readelf --dynamic build/report
(
  set +u
  . build/conanrun.sh # tells the loader where the shared libraries are
  check_without_tls build/report
)

break_checkout
check "Conan compiles the sources again when they have changed" fails_with checkout_has_changed build_report
