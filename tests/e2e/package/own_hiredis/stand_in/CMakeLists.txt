# Stands in for hiredis' own project. As there, the headers lie beside the sources, with no folder hiredis/ around them.
add_library(hiredis STATIC read.cpp)
target_include_directories(hiredis PUBLIC $<INSTALL_INTERFACE:include> $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>)
if(NOT WITHOUT_ALIAS)  # hiredis 1.0 has none
  add_library(hiredis::hiredis ALIAS hiredis)
endif()
