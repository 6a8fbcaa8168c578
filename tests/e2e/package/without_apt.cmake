cmake_minimum_required(VERSION 4.4)
# Checks that the scripts go on if the system has neither apt-get nor dpkg-query, and stop only if the server is missing. But a
# compiler or CMake that is missing or too old stops them before they install anything.
file(REMOVE_RECURSE ${WORK})
file(MAKE_DIRECTORY ${WORK})
find_program(bash bash REQUIRED)

function(expect status pattern) # further arguments: variables for the environment
  execute_process(COMMAND ${CMAKE_COMMAND} -E env --unset=REDLEASE_TEST_SERVER --unset=BASH_ENV --unset=CXX PATH=${WORK} ${ARGN}
    ${bash} --norc -euc [[. scripts/lib/deps.sh && install_missing "$build_packages" "$server_packages"]]
    WORKING_DIRECTORY ${SOURCE} RESULT_VARIABLE result ERROR_VARIABLE output)
  if(NOT result EQUAL status OR NOT output MATCHES "${pattern}")
    message(SEND_ERROR "Expected the status ${status} and '${pattern}', but got ${result} and:\n${output}")
  endif()
endfunction()

function(stand_in program command)
  file(WRITE ${WORK}/${program} "#!${bash}\n${command}\n")
  file(CHMOD ${WORK}/${program} PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
endfunction()

stand_in(apt-get "echo apt-get has run >&2")
expect(1 "redlease needs g\\+\\+ 16.* and CMake 4.4, or newer. Nothing was installed[^\n]*\n$")
stand_in(c++ "exit 0")
stand_in(cmake "echo cmake version 3.25.1")
expect(1 "redlease needs CMake 4.4, or newer")
stand_in(cmake "echo cmake version 4.10.0")
file(REMOVE ${WORK}/apt-get)

expect(1 "server redis-server was not found")
expect(1 "server valkey-server was not found" REDLEASE_TEST_SERVER=valkey-server)
# The server is only looked for, so any program can stand in for it.
file(CREATE_LINK ${bash} ${WORK}/valkey-server SYMBOLIC)
expect(0 "libhiredis-dev.*Going on" REDLEASE_TEST_SERVER=valkey-server)
file(CREATE_LINK ${bash} ${WORK}/redis-server SYMBOLIC)
expect(0 "libhiredis-dev.*Going on")
