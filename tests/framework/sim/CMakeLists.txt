# The simulated operating system and Redis server, on which the simulation and the tests in virtual time run.

# ThreadSanitizer would find nothing, because a simulation runs on one real thread.
if(CMAKE_CXX_FLAGS MATCHES "sanitize=thread")
  return()
endif()
include(CheckCXXSymbolExists)
check_cxx_symbol_exists(__GLIBCXX__ "version;sys/single_threaded.h" REDLEASE_HAS_GNU_RUNTIME)
find_package(Lua51 QUIET)
if(NOT REDLEASE_HAS_GNU_RUNTIME OR NOT LUA51_FOUND)
  set(severity WARNING)
  if(REDLEASE_TEST_ALL AND NOT LUA51_FOUND)
    set(severity FATAL_ERROR)
  endif()
  message(${severity} "The simulation and the tests in virtual time are left out. They need glibc 2.32, libstdc++ and Lua 5.1 "
    "(Debian, Ubuntu: liblua5.1-0-dev).")
  return()
endif()

add_subdirectory(kernel EXCLUDE_FROM_ALL)
add_subdirectory(server)
add_subdirectory(virtual_time)
add_test_folders()
