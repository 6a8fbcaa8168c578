if(CMAKE_CXX_FLAGS MATCHES "sanitize=thread")  # a simulation has one real thread
  return()
endif()
include(CheckCXXSymbolExists)
check_cxx_symbol_exists(__GLIBCXX__ "version;sys/single_threaded.h" REDLEASE_HAS_GNU_RUNTIME)
find_package(Lua51 QUIET)
if(NOT REDLEASE_HAS_GNU_RUNTIME OR NOT LUA51_FOUND)
  message(WARNING "The simulation and the tests in virtual time are left out. They need glibc 2.32, libstdc++ and Lua 5.1 "
    "(Debian, Ubuntu: liblua5.1-0-dev).")
  return()
endif()

add_subdirectory(kernel EXCLUDE_FROM_ALL)
add_subdirectory(server)
add_subdirectory(virtual_time)
if(sim IN_LIST REDLEASE_TEST_FOLDERS)
  add_subdirectory(campaign)
endif()
