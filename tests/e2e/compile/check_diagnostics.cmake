cmake_minimum_required(VERSION 4.4)
# Compiles SOURCE, and compares what COMPILER says with the comments in it. A line that ends with "// error: TEXT" or
# "// warning: TEXT" must get such a message, which matches the regular expression TEXT. No other line may get one.
# A line that ends with "// assertion: TEXT" must make a static_assert in a header fail with such a message.
execute_process(COMMAND ${COMPILER} --version OUTPUT_VARIABLE version)
if(version MATCHES "clang")
  set(all_errors -ferror-limit=0)  # otherwise it stops after 19
endif()
execute_process(COMMAND ${CMAKE_COMMAND} -E env LC_ALL=C
  ${COMPILER} -std=c++23 -Wall -Wextra ${all_errors} -fsyntax-only -I${INCLUDE} ${SOURCE} ERROR_VARIABLE output)

# Semicolons and brackets have a special meaning in CMake's lists, so replace them with spaces.
string(REGEX REPLACE "[][;]" " " messages "${output}")
file(READ ${SOURCE} lines)
string(REGEX REPLACE "[][;]" " " lines "${lines}")
string(REPLACE "\n" ";" lines "${lines}")

cmake_path(GET SOURCE FILENAME name)
set(number 0)
foreach(line IN LISTS lines)
  math(EXPR number "${number} + 1")
  if(line MATCHES "// assertion: (.*)$")
    # The error has the header's line number, and only a separate note has that of the call. So each marked call removes one
    # matching error from the messages, and no error can count for two calls.
    string(REGEX MATCH "error: static.assert[^\n]*${CMAKE_MATCH_1}" error "${messages}")
    if(NOT error OR NOT messages MATCHES "${name}:${number}:[^\n]*(required from|requested) here")
      message(FATAL_ERROR "Line ${number} did not get its message:\n${line}\n\n${output}")
    endif()
    string(FIND "${messages}" "${error}" begin)
    string(SUBSTRING "${messages}" 0 ${begin} before)
    string(LENGTH "${before}${error}" end)
    string(SUBSTRING "${messages}" ${end} -1 after)
    set(messages "${before}${after}")
  endif()
  if(NOT line MATCHES "// (error|warning): (.*)$")
    continue()
  endif()
  set(on_this_line "${name}:${number}:[0-9]+: ${CMAKE_MATCH_1}: [^\n]*")
  if(NOT messages MATCHES "${on_this_line}(${CMAKE_MATCH_2})")
    message(FATAL_ERROR "Line ${number} did not get its message:\n${line}\n\n${output}")
  endif()
  string(REGEX REPLACE "${on_this_line}" "" messages "${messages}")
endforeach()
if(messages MATCHES "[^\n]*:[0-9]+: (fatal error|error|warning): [^\n]*")
  message(FATAL_ERROR "This was not expected:\n${CMAKE_MATCH_0}\n\n${output}")
endif()
