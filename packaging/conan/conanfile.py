"""The Conan 2 recipe of the redlease library. It packages the checkout that it is in:

    conan create packaging/conan -s compiler.cppstd=23 --build=missing
"""
import os
import re

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import copy, load, rmdir

required_conan_version = ">=2.1"


class Redlease(ConanFile):
    name = "redlease"
    description = "Leases (distributed locks) on Redis and Valkey"
    license = "MIT"
    package_type = "library"
    settings = "os", "arch", "compiler", "build_type"
    # There is no option fPIC, because the library is always position-independent.
    options = {"shared": [True, False], "with_tls": [True, False]}
    default_options = {"shared": False, "with_tls": True}

    @property
    def _checkout(self):
        return os.path.normpath(os.path.join(self.recipe_folder, "..", ".."))

    def set_version(self):
        header = load(self, os.path.join(self._checkout, "include", "redlease", "version.hpp"))
        self.version = ".".join(re.findall(r"#define REDLEASE_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)", header))

    def export_sources(self):
        # Conan computes the recipe's revision from these files, so a changed checkout never gets an older binary.
        for file in ("CMakeLists.txt", "LICENSE", "CHANGELOG.md", "CONTRIBUTING.md", "README.md", "SECURITY.md"):
            copy(self, file, self._checkout, self.export_sources_folder)
        for folder in ("cmake", "docs", "examples", "include", "src"):
            copy(self, f"{folder}/*", self._checkout, self.export_sources_folder)

    def requirements(self):
        self.requires("fmt/[>=9 <13]")
        self.requires("hiredis/[>=1 <2]")
        if self.options.with_tls:
            self.requires("openssl/[>=3 <4]")

    def validate(self):
        if self.settings.os == "Windows":
            raise ConanInvalidConfiguration("redlease needs a POSIX system.")
        check_min_cppstd(self, 23)

    def layout(self):
        cmake_layout(self)

    def generate(self):
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables["REDLEASE_TLS"] = bool(self.options.with_tls)
        toolchain.cache_variables["REDLEASE_BUILD_TOOL"] = False
        toolchain.generate()

        dependencies = CMakeDeps(self)
        # CMakeLists.txt asks for the oldest versions that work. By default, Conan's files refuse a request for another major
        # version, and CMake would then silently take the system's library.
        dependencies.set_property("fmt", "cmake_config_version_compat", "AnyNewerVersion")
        dependencies.set_property("openssl", "cmake_config_version_compat", "AnyNewerVersion")
        # With its option header_only, fmt would give its target another name.
        dependencies.set_property("fmt", "cmake_target_name", "fmt::fmt")
        dependencies.generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self):
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, os.path.join(self.package_folder, "licenses"))
        # Conan writes its own files for CMake and pkg-config, from package_info().
        for folder in ("lib/cmake", "lib/pkgconfig", "share"):
            rmdir(self, os.path.join(self.package_folder, folder))

    def package_info(self):
        library = self.cpp_info.components["redlease"]
        library.set_property("pkg_config_name", "redlease")
        library.libs = ["redlease"]
        library.defines = ["REDLEASE_LIBRARY"]
        library.system_libs = ["pthread"]
        library.requires = ["fmt::fmt", "hiredis::hiredis"]
        if self.options.with_tls:
            library.requires.append("openssl::openssl")

        if self.settings.os == "Linux":
            testing = self.cpp_info.components["testing"]
            testing.libs = ["redlease-testing"]
            testing.system_libs = ["pthread"]
