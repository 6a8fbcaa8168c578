# Packages, by `cpack` in the build folder. scripts/package makes the full set, from a static and a shared build.
set(soversion ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
set(CPACK_GENERATOR DEB TGZ)
set(CPACK_COMPONENTS_ALL development)
if(BUILD_SHARED_LIBS)
  list(APPEND CPACK_COMPONENTS_ALL library)
endif()
if(TARGET redlease_tool)
  list(APPEND CPACK_COMPONENTS_ALL tool)
endif()
set(CPACK_PACKAGE_VENDOR "the redlease authors")
if(DEFINED ENV{DEBEMAIL})
  set(CPACK_PACKAGE_CONTACT "$ENV{DEBFULLNAME} <$ENV{DEBEMAIL}>")
else()
  set(CPACK_PACKAGE_CONTACT "the redlease authors <redlease@localhost>")
endif()
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_SOURCE_DIR}/cmake/debian_files.cmake)

set(CPACK_ARCHIVE_COMPONENT_INSTALL ON)
set(system ${CMAKE_SYSTEM_NAME}-${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_ARCHIVE_LIBRARY_FILE_NAME libredlease-${PROJECT_VERSION}-${system})
set(CPACK_ARCHIVE_DEVELOPMENT_FILE_NAME libredlease-dev-${PROJECT_VERSION}-${system})
set(CPACK_ARCHIVE_TOOL_FILE_NAME redlease-${PROJECT_VERSION}-${system})

set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE 1)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
# dpkg-shlibdeps asks for too old a libstdc++ if the compiler is newer than the system's own.
set(CPACK_DEBIAN_PACKAGE_BREAKS "libstdc++6 (<< 16)")
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY >=)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")  # each package has its own
set(about "A lease is a distributed lock that expires. Many processes ask for a name;\n\
one gets it, for a limited time, with a number that lets a database refuse\n\
writers that come too late. The leases are kept on Redis or Valkey servers.\n\n")

set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libredlease${soversion})
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA ${PROJECT_BINARY_DIR}/triggers)
file(WRITE ${PROJECT_BINARY_DIR}/triggers "activate-noawait ldconfig\n")
file(CHMOD ${PROJECT_BINARY_DIR}/triggers PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
set(CPACK_DEBIAN_LIBRARY_DESCRIPTION "leases on Redis and Valkey for C++ programs\n${about}This is the shared library.")

set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME libredlease-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS "libfmt-dev, libhiredis-dev")
if(tls_libraries)
  string(APPEND CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS ", libssl-dev")
endif()
if(BUILD_SHARED_LIBS)
  string(APPEND CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS ", libredlease${soversion} (= ${PROJECT_VERSION}-1)")
endif()
set(CPACK_DEBIAN_DEVELOPMENT_DESCRIPTION "leases on Redis and Valkey for C++ programs (development)\n\
${about}These are the headers, the static library, and files for CMake and pkg-config.")

set(CPACK_DEBIAN_TOOL_PACKAGE_NAME redlease)
set(CPACK_DEBIAN_TOOL_PACKAGE_SECTION utils)
set(CPACK_DEBIAN_TOOL_DESCRIPTION "leases on Redis and Valkey for cron jobs and operators\n${about}\
This tool runs a command as the only one among many machines, shows who holds\n\
what, and finds out what could cost a lease on a server.")
include(CPack)
