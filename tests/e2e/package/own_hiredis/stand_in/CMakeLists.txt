# Stands in for the CMake project of hiredis. As in that project, the headers are beside the sources, and not in a folder
# hiredis/.
add_library(hiredis STATIC read.cpp)
target_include_directories(hiredis PUBLIC $<INSTALL_INTERFACE:include> $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>)
if(NOT WITHOUT_ALIAS)  # hiredis 1.0 does not define the alias
  add_library(hiredis::hiredis ALIAS hiredis)
endif()
