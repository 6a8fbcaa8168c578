cmake_minimum_required(VERSION 3.25)
# Each folder of src is a layer. A file includes only files of its own layer and of those below it:
#   os < base < io < plan, wire < store < service < lease < cli, testing
# plan and wire do not know each other. Headers of include/redlease have no folder for their layer, so those that base does
# not know are named here. No public header includes a C header or one of src.
set(rank_os -2)
set(rank_base -1)
set(rank_io 0)
set(rank_plan 1)
set(rank_wire 1)
set(rank_store 2)
set(rank_service 3)
set(rank_lease 4)
set(rank_cli 5)
set(rank_testing 5)
set(public_lease asio async boost_asio client fenced guard_set leader lease lease_guard multi_guard once redlease share_guard src)

function(layer_of path out) # a path below the top of the project
  if(path MATCHES "^include/redlease/async/")
    set(layer lease)
  elseif(path MATCHES "^(src|include/redlease)/([a-z]+)/")
    set(layer ${CMAKE_MATCH_2})
  else()
    cmake_path(GET path STEM name)
    set(layer base)
    if(name IN_LIST public_lease)
      set(layer lease)
    elseif(name STREQUAL "export")
      set(layer os)
    endif()
  endif()
  set(${out} ${layer} PARENT_SCOPE)
endfunction()

function(wrong_arrows root out)
  set(wrong "")
  file(GLOB_RECURSE files RELATIVE ${root} ${root}/include/*.hpp ${root}/src/*.hpp ${root}/src/*.cpp)
  list(REMOVE_ITEM files include/redlease/src.hpp)  # includes the sources themselves
  foreach(file IN LISTS files)
    layer_of(${file} from)
    file(STRINGS ${root}/${file} lines REGEX "^[ \t]*#[ \t]*include")
    foreach(line IN LISTS lines)
      if(file MATCHES "^include/" AND line MATCHES "<[a-z/_]+\\.h>")
        list(APPEND wrong "${file}: ${line} (a C header in a public one)")
      endif()
      if(line MATCHES "<(boost/)?asio/" OR NOT line MATCHES "[\"<]([a-z_/.]+\\.[hc]pp)[\">]")
        continue()
      endif()
      set(target ${CMAKE_MATCH_1})
      cmake_path(GET file PARENT_PATH here)
      cmake_path(APPEND here ${target} OUTPUT_VARIABLE beside)
      cmake_path(NORMAL_PATH beside)
      if(EXISTS ${root}/${beside})
        set(target ${beside})
      elseif(target MATCHES "^redlease/")
        string(PREPEND target include/)
      else()
        string(PREPEND target src/)
      endif()
      layer_of(${target} to)
      if(rank_${to} GREATER rank_${from} OR (rank_${to} EQUAL rank_${from} AND NOT to STREQUAL from))
        list(APPEND wrong "${file}: ${line} (${from} to ${to})")
      elseif(file MATCHES "^include/" AND target MATCHES "^src/")
        list(APPEND wrong "${file}: ${line} (public to private)")
      endif()
    endforeach()
  endforeach()
  set(${out} "${wrong}" PARENT_SCOPE)
endfunction()

# First a tree with wrong arrows of each kind, so that a check which sees nothing is noticed.
file(REMOVE_RECURSE ${WORK})
file(WRITE ${WORK}/include/redlease/clock.hpp "#include <chrono>\n# include \"redlease/store/lease_store.hpp\"\n")
file(WRITE ${WORK}/include/redlease/lease.hpp "#include \"redlease/types.hpp\"\n#include <hiredis/hiredis.h>\n")
file(WRITE ${WORK}/include/redlease/types.hpp "#include <redlease/redlease.hpp>\n#include \"../../src/base/fork.hpp\"\n")
file(WRITE ${WORK}/src/base/fork.hpp "#include <pthread.h>\n")
file(WRITE ${WORK}/src/os/poll.hpp "#include \"redlease/clock.hpp\"\n#include \"redlease/export.hpp\"\n")
file(WRITE ${WORK}/src/plan/wait_plan.cpp "#include \"wait_plan.hpp\"\n#include \"../wire/tcp.hpp\"\n")
file(WRITE ${WORK}/src/wire/pool.cpp "#include \"../base/fork.hpp\"\n#include \"../store/redis/names.hpp\"\n#include \"tcp.hpp\"\n")
file(WRITE ${WORK}/src/wire/tcp.hpp "#include <sys/socket.h>\n#include \"redlease/clock.hpp\"\n")
file(WRITE ${WORK}/src/store/redis/names.hpp "#include \"../../service/renewer.hpp\"\n#include \"redlease/clock.hpp\"\n")
file(WRITE ${WORK}/src/service/renewer.hpp "#include \"redlease/lease.hpp\"\n")
wrong_arrows(${WORK} found)
list(TRANSFORM found REPLACE ":.*\\((.*)\\)$" " \\1")
set(expected
  "include/redlease/clock.hpp base to store"
  "include/redlease/lease.hpp a C header in a public one"
  "include/redlease/types.hpp base to lease"
  "include/redlease/types.hpp public to private"
  "src/os/poll.hpp os to base"
  "src/plan/wait_plan.cpp plan to wire"
  "src/service/renewer.hpp service to lease"
  "src/store/redis/names.hpp store to service"
  "src/wire/pool.cpp wire to store")
if(NOT found STREQUAL expected)
  list(JOIN found "\n" found)
  message(FATAL_ERROR "Of the wrong arrows planted, these were found:\n${found}")
endif()

wrong_arrows(${SOURCE} found)
if(found)
  list(JOIN found "\n" found)
  message(FATAL_ERROR "Includes point down only:\n${found}\n"
    "(a public header that base does not know is to be named in ${CMAKE_CURRENT_LIST_FILE})")
endif()
