# What an installation consists of, in the components library (what programs need to run), development and tool. A static
# and a shared build can be installed into one prefix; redlease-config.cmake chooses between them.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/redlease)
set(kind static)
if(BUILD_SHARED_LIBS)
  set(kind shared)
endif()
install(TARGETS redlease EXPORT redlease-targets
  LIBRARY COMPONENT library NAMELINK_COMPONENT development
  ARCHIVE COMPONENT development
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY include/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)
install(EXPORT redlease-targets NAMESPACE redlease:: FILE redlease-${kind}.cmake
  DESTINATION ${package_dir} COMPONENT development)

# A program that links the static library needs the fmt that it was compiled with. That fmt may be installed both as a debug and
# as a release build, as it is under vcpkg. If there is only one build, both properties name it.
set(fmt_debug_library "")
set(fmt_release_library "")
get_target_property(fmt_is_installed fmt::fmt IMPORTED)
if(fmt_is_installed)
  redlease_get_target_property(fmt_debug_library fmt::fmt LOCATION_DEBUG)
  redlease_get_target_property(fmt_release_library fmt::fmt LOCATION_RELEASE)
endif()
# A shared library hides a static hiredis that is linked into it, so the program may then have any other.
get_target_property(hiredis_type hiredis::hiredis TYPE)
set(hiredis_is_static FALSE)
if(hiredis_type STREQUAL "STATIC_LIBRARY" OR hiredis_LIBRARY MATCHES "\\.a$")
  set(hiredis_is_static TRUE)
endif()
configure_package_config_file(cmake/redlease-config.cmake.in ${PROJECT_BINARY_DIR}/redlease-config.cmake
  INSTALL_DESTINATION ${package_dir} NO_SET_AND_CHECK_MACRO)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/redlease-config-version.cmake COMPATIBILITY SameMinorVersion)
install(FILES
  ${PROJECT_BINARY_DIR}/redlease-config.cmake
  ${PROJECT_BINARY_DIR}/redlease-config-version.cmake
  ${PROJECT_SOURCE_DIR}/cmake/Findhiredis.cmake
  ${PROJECT_SOURCE_DIR}/cmake/use_hiredis.cmake
  DESTINATION ${package_dir} COMPONENT development)

# pkg-config: what the library itself needs is private to a shared one, and part of each program that links a static one.
set(needs "fmt hiredis")
string(REGEX MATCH "^[0-9]+" hiredis_major "${hiredis_VERSION}")
if(NOT BUILD_SHARED_LIBS AND hiredis_major EQUAL 0)  # use_hiredis.cmake says why the major version matters
  string(APPEND needs " < 1")
elseif(NOT BUILD_SHARED_LIBS AND hiredis_major)
  string(APPEND needs " >= ${hiredis_major}")
endif()
if(tls_libraries)
  string(APPEND needs " openssl")
endif()
set(private "")
if(BUILD_SHARED_LIBS)
  set(private .private)
endif()
set(pc_prefix ${CMAKE_INSTALL_PREFIX})
if(NOT IS_ABSOLUTE ${CMAKE_INSTALL_LIBDIR})  # then the installation can be moved
  file(RELATIVE_PATH up /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
  string(REGEX REPLACE "/$" "" pc_prefix "\${pcfiledir}/${up}")
endif()
set(pc_base "\${prefix}")
cmake_path(APPEND pc_base ${CMAKE_INSTALL_LIBDIR} OUTPUT_VARIABLE pc_libdir)
cmake_path(APPEND pc_base ${CMAKE_INSTALL_INCLUDEDIR} OUTPUT_VARIABLE pc_includedir)
configure_file(cmake/redlease.pc.in ${PROJECT_BINARY_DIR}/redlease.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/redlease.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)

if(TARGET redlease_testing)
  # The same from a static and a shared build, since it links neither.
  install(TARGETS redlease_testing EXPORT redlease-testing
    ARCHIVE COMPONENT development
    INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
  install(EXPORT redlease-testing NAMESPACE redlease:: DESTINATION ${package_dir} COMPONENT development)
  configure_file(cmake/redlease-testing.pc.in ${PROJECT_BINARY_DIR}/redlease-testing.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/redlease-testing.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
endif()

foreach(component library development tool)
  install(FILES LICENSE CHANGELOG.md DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT ${component})
endforeach()
install(FILES README.md CONTRIBUTING.md SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT development)
install(DIRECTORY docs examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT development)
