cmake_minimum_required(VERSION 4.4)
# Checks that the scripts go on if the system has neither apt-get nor dpkg-query, and stop only if the server is missing.
file(REMOVE_RECURSE ${WORK})
file(MAKE_DIRECTORY ${WORK})
find_program(bash bash REQUIRED)

function(expect status pattern) # further arguments: variables for the environment
  execute_process(COMMAND ${CMAKE_COMMAND} -E env --unset=REDLEASE_TEST_SERVER --unset=BASH_ENV PATH=${WORK} ${ARGN}
    ${bash} --norc -euc [[. scripts/lib/deps.sh && install_missing "$build_packages" "$server_packages"]]
    WORKING_DIRECTORY ${SOURCE} RESULT_VARIABLE result ERROR_VARIABLE output)
  if(NOT result EQUAL status OR NOT output MATCHES "${pattern}")
    message(SEND_ERROR "Expected the status ${status} and '${pattern}', but got ${result} and:\n${output}")
  endif()
endfunction()

expect(1 "server redis-server was not found")
expect(1 "server valkey-server was not found" REDLEASE_TEST_SERVER=valkey-server)
# The server is only looked for, so any program can stand in for it.
file(CREATE_LINK ${bash} ${WORK}/valkey-server SYMBOLIC)
expect(0 "libhiredis-dev.*Going on" REDLEASE_TEST_SERVER=valkey-server)
file(CREATE_LINK ${bash} ${WORK}/redis-server SYMBOLIC)
expect(0 "libhiredis-dev.*Going on")
