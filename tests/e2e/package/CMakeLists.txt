# Tests that other projects can install, find and build redlease, and that its headers, sources and docs follow the project's
# rules.
if(NOT REDLEASE_TEST_ALL)
  return()
endif()
set_property(DIRECTORY PROPERTY LABELS package)

function(redlease_script_test name script)
  add_test(NAME package.${name} COMMAND ${CMAKE_COMMAND} ${ARGN}
    -DSOURCE=${PROJECT_SOURCE_DIR} -DWORK=${CMAKE_CURRENT_BINARY_DIR}/${name} -DVERSION=${PROJECT_VERSION}
    -DGENERATOR=${CMAKE_GENERATOR} -DCOMPILER=${CMAKE_CXX_COMPILER} -DLAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}
    -DNM=${CMAKE_NM} -DREADELF=${CMAKE_READELF}
    -P ${CMAKE_CURRENT_SOURCE_DIR}/${script}.cmake)
  # Most of these tests compile the library with two jobs. They reserve three processors, so that CTest runs few timing-sensitive
  # tests at the same time.
  set_tests_properties(package.${name} PROPERTIES TIMEOUT 1500 PROCESSORS 3)
endfunction()

# Builds the static library, the shared library and the tool as for a release. The tests of installed packages use the results.
set(packages ${CMAKE_CURRENT_BINARY_DIR}/packages)
add_test(NAME package.build COMMAND ${CMAKE_COMMAND} -E env CXX=${CMAKE_CXX_COMPILER} REDLEASE_JOBS=2
  ${PROJECT_SOURCE_DIR}/scripts/package build ${packages})
set_tests_properties(package.build PROPERTIES TIMEOUT 1500 PROCESSORS 3 FIXTURES_SETUP packages)

redlease_script_test(find_package.static consume -DWAY=find_package -DKIND=static -DPACKAGES=${packages})
redlease_script_test(find_package.shared consume -DWAY=find_package -DKIND=shared -DPACKAGES=${packages})
redlease_script_test(debian debian -DPACKAGES=${packages})
redlease_script_test(man_page man_page -DPACKAGES=${packages})
set_tests_properties(package.find_package.static package.find_package.shared package.debian package.man_page PROPERTIES
  FIXTURES_REQUIRED packages)

redlease_script_test(add_subdirectory.static consume -DWAY=add_subdirectory -DKIND=static)
redlease_script_test(FetchContent.static consume -DWAY=FetchContent -DKIND=static)
# Run the second test after the first, so that it finds the compiled library in ccache.
set_tests_properties(package.FetchContent.static PROPERTIES DEPENDS package.add_subdirectory.static)
cmake_host_system_information(RESULT distribution QUERY DISTRIB_ID)
if(distribution STREQUAL "debian")  # these tests download Debian's source packages
  redlease_script_test(FetchContent.dependencies.static fetched -DKIND=static)
  redlease_script_test(FetchContent.dependencies.shared fetched -DKIND=shared)
endif()
redlease_script_test(top_level top_level)
redlease_script_test(source source -DTEST_KIT=$<TARGET_FILE:redlease_testing>)
redlease_script_test(headers headers)
redlease_script_test(user_variables user_variables)
redlease_script_test(hiredis.subproject hiredis)
if(REDLEASE_INSTALL AND NOT BUILD_SHARED_LIBS)
  redlease_script_test(hiredis.installed hiredis -DBUILD=${PROJECT_BINARY_DIR})
  redlease_script_test(config config -DBUILD=${PROJECT_BINARY_DIR})
  redlease_script_test(hiredis_version hiredis_version -DBUILD=${PROJECT_BINARY_DIR} -DBUILT_WITH=${hiredis_VERSION})
endif()
if(TARGET redlease_tool AND NOT BUILD_SHARED_LIBS)
  set(tool_targets redlease_tool redlease_tool_listing redlease_tool_parts)
  list(TRANSFORM tool_targets REPLACE ".+" "$<JOIN:$<TARGET_OBJECTS:\\0>,|>" OUTPUT_VARIABLE tool_objects)
  list(JOIN tool_objects "|" tool_objects)
  redlease_script_test(debug_shared debug_shared "-DLIBRARY_OBJECTS=$<JOIN:$<TARGET_OBJECTS:redlease>,|>"
    -DTOOL_OBJECTS=${tool_objects})
endif()
redlease_script_test(layering layering)
redlease_script_test(io_rules io_rules)
redlease_script_test(umbrella_cost umbrella)
redlease_script_test(changelog changelog)
redlease_script_test(dashboard dashboard)
redlease_script_test(guarantees guarantees)
redlease_script_test(without_apt without_apt)
