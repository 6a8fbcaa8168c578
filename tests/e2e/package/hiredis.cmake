cmake_minimum_required(VERSION 4.4)
# Checks that redlease uses the headers and the library of the project's own hiredis, however the project gets it, and not the
# system's hiredis. Where that is impossible, CMake must fail and say why. redlease is a subproject, or is installed from the
# folder BUILD if that is given.
file(REMOVE_RECURSE ${WORK})
set(project ${CMAKE_CURRENT_LIST_DIR}/own_hiredis)
set(prefix ${WORK}/hiredis)
set(settings -G ${GENERATOR} -DCMAKE_CXX_COMPILER=${COMPILER} -DHIREDIS_PREFIX=${prefix})

if(BUILD)
  execute_process(COMMAND ${CMAKE_COMMAND} --install ${BUILD} --prefix ${WORK}/redlease --component development
    OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
  list(APPEND settings -DCMAKE_PREFIX_PATH=${WORK}/redlease -DCOMPONENT=source)
else()
  list(APPEND settings -DREDLEASE_SOURCE=${SOURCE})
endif()

file(COPY ${project}/stand_in/hiredis.h ${project}/stand_in/read.h DESTINATION ${prefix}/include/hiredis)
file(MAKE_DIRECTORY ${prefix}/lib)
execute_process(COMMAND ${COMPILER} -c ${project}/stand_in/read.cpp -o ${prefix}/lib/read.o COMMAND_ERROR_IS_FATAL ANY)
file(WRITE ${prefix}/hiredis-config.cmake "import(hiredis::hiredis \${package_folders})\n")
file(WRITE ${prefix}/hiredis-config-version.cmake "set(PACKAGE_VERSION 9.9.9)\nset(PACKAGE_VERSION_COMPATIBLE TRUE)\n")
file(WRITE ${prefix}/old/hiredis/hiredis.h "#define HIREDIS_MAJOR 0\n#define HIREDIS_MINOR 13\n#define HIREDIS_PATCH 3\n")
file(TOUCH ${prefix}/old/hiredis/read.h)

function(builds way)
  set(configure -S ${project} -B ${WORK}/${way} ${settings} -DWAY=${way})
  set(build --build ${WORK}/${way})
  foreach(step configure build configure build)  # in a fresh folder, and then again in the same one
    execute_process(COMMAND ${CMAKE_COMMAND} ${${step}} RESULT_VARIABLE result OUTPUT_VARIABLE output ERROR_VARIABLE output)
    if(NOT result EQUAL 0)
      message(SEND_ERROR "The way '${way}' failed to ${step}:\n${output}")
      return()
    endif()
  endforeach()
  if(NOT EXISTS ${WORK}/${way}/with_redlease_source)
    message(SEND_ERROR "The way '${way}' built no program")
  endif()
endfunction()

function(is_refused way reason)
  execute_process(COMMAND ${CMAKE_COMMAND} -S ${project} -B ${WORK}/${way} ${settings} -DWAY=${way}
    RESULT_VARIABLE result OUTPUT_QUIET ERROR_VARIABLE error)
  string(REGEX REPLACE "[ \n]+" " " error "${error}")  # CMake wraps its messages
  if(result EQUAL 0 OR NOT error MATCHES "${reason}")
    message(SEND_ERROR "The way '${way}' was not refused with '${reason}':\n${error}")
  endif()
endfunction()

foreach(way add_subdirectory override override_on_demand CPM package beside_another)
  builds(${way})
endforeach()
is_refused(no_headers "No include directory of this project's hiredis target has hiredis.h")
is_refused(too_late "target hiredis is hiredis 9.9.9.* before redlease.* -DREDLEASE_SKIP_HIREDIS_CHECK=ON")
# That variable lets the same project go on.
execute_process(COMMAND ${CMAKE_COMMAND} -DREDLEASE_SKIP_HIREDIS_CHECK=ON ${WORK}/too_late OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)

# The remaining ways run the same CMake code whether redlease is installed or a subproject, so only the subproject test tries
# them.
if(NOT BUILD)
  foreach(way FetchContent vendored imported pkg-config wrapper package_1.0 Conan built_later)
    builds(${way})
  endforeach()
  is_refused(no_library "target hiredis is not a library")
  is_refused(no_target "provides the package hiredis, but no target")
  is_refused(too_old "needs hiredis 0.14 or newer, but .* has 0.13.3")
endif()
