# Checks the pages against examples/: their excerpts, the links to the programs, and the crontabs. Run it with `cmake -P`.
#
# A code block that follows a line ending in `[examples/X/FILE](path):` is an excerpt of that file. It consists of runs of whole,
# consecutive lines of the file, in order. A line with only `// ...` or `# ...` separates two runs. Indentation does not count.
#
# Pages and programs are never treated as CMake lists here, because their semicolons and brackets would be misread.
cmake_minimum_required(VERSION 4.4)
get_filename_component(top ${CMAKE_CURRENT_LIST_DIR}/../.. ABSOLUTE)

# Reads a file without its indentation, and with a line break before and after each line.
function(read_lines file result)
  file(READ ${top}/${file} text)
  string(REGEX REPLACE "\n[ \t]+" "\n" text "\n${text}\n")
  set(${result} "${text}" PARENT_SCOPE)
endfunction()

# Removes all up to the end of the first `part` from a variable, and returns what stood before that part.
function(take_until variable part result)
  string(FIND "${${variable}}" "${part}" begin)
  string(LENGTH "${part}" length)
  math(EXPR end "${begin} + ${length}")
  string(SUBSTRING "${${variable}}" 0 ${begin} before)
  string(SUBSTRING "${${variable}}" ${end} -1 after)
  set(${result} "${before}" PARENT_SCOPE)
  set(${variable} "${after}" PARENT_SCOPE)
endfunction()

# Reports the first line of an excerpt that does not fit its source. Each line of the excerpt ends with a line break.
function(check_excerpt page source excerpt)
  read_lines(${source} remaining)
  set(run "\n")
  while(NOT excerpt STREQUAL "")
    take_until(excerpt "\n" line)
    if(line MATCHES "^(//|#) \\.\\.\\.$")
      take_until(remaining "${run}" skipped)
      string(PREPEND remaining "\n")
      set(run "\n")
      continue()
    endif()
    string(APPEND run "${line}\n")
    string(FIND "${remaining}" "${run}" found)
    if(found EQUAL -1)
      message(SEND_ERROR " ${page}: this line of an excerpt does not fit ${source}:\n   '${line}'\n"
        " Copy whole lines in the file's order, and mark each gap with a line '// ...' ('# ...' in CMake).")
      return()
    endif()
  endwhile()
endfunction()

function(check_excerpts page)
  read_lines(${page} text)
  get_filename_component(folder ${top}/${page} DIRECTORY)
  while(text MATCHES "\\[(examples/[^]\n]+)\\]\\(([^)\n]+)\\):\n+```[^\n]*\n")
    set(source ${CMAKE_MATCH_1})
    get_filename_component(target ${CMAKE_MATCH_2} ABSOLUTE BASE_DIR ${folder})
    take_until(text "${CMAKE_MATCH_0}" skipped)
    take_until(text "\n```" excerpt)
    if(EXISTS ${target} AND target STREQUAL "${top}/${source}")
      check_excerpt(${page} ${source} "${excerpt}\n")
    else()
      message(SEND_ERROR " ${page}: the link above the excerpt of ${source} does not lead to that file.")
    endif()
  endwhile()
endfunction()

# Cron does not pass on a shell's REDLEASE_URL. Without a line that sets it, the tool would refuse to run the job.
function(check_crontabs page text)
  string(REGEX REPLACE "\nREDLEASE_URL=redis://[^\n]+\n(PATH=[^\n]+\n)?[0-9]+ [0-9]+ \\* " "" others "${text}")
  if(others MATCHES "\n[0-9*]+ [0-9*]+ [0-9*]+ [0-9*]+ [0-9*]+ +redlease")
    message(SEND_ERROR " ${page}: a crontab does not name the server.")
  endif()
endfunction()

file(GLOB_RECURSE pages RELATIVE ${top} ${top}/docs/*.md)
set(all_pages "")
foreach(page README.md ${pages})
  file(READ ${top}/${page} text)
  string(APPEND all_pages "${text}")
  check_excerpts(${page})
  check_crontabs(${page} "${text}")
endforeach()

# The index links to the folder of each program. If it sends the reader on to a page, a page must link to the program too.
file(READ ${top}/examples/README.md index)
file(GLOB folders RELATIVE ${top}/examples ${top}/examples/*/*.cpp ${top}/examples/*/*.hpp)
list(TRANSFORM folders REPLACE "/.*" "")
list(REMOVE_DUPLICATES folders)
foreach(folder ${folders})
  if(NOT index MATCHES "\\]\\(${folder}\\)")
    message(SEND_ERROR " examples/README.md does not link to the folder ${folder}.")
  elseif(index MATCHES "\\]\\(${folder}\\) \\|[^\n]*\\.\\./docs/" AND NOT all_pages MATCHES "\\]\\([./]*examples/${folder}[/)]")
    message(SEND_ERROR " Neither README.md nor a page in docs links to the program in examples/${folder}.")
  endif()
endforeach()
