# Writes src/store/redis/lua_text.hpp from src/store/redis/lua/*.lua: each script as the server gets it, minified, and
# its SHA-1. The header is part of the repository, so that the sources compile without a build system. Each run of CMake
# writes it anew if a script has changed.
#
# A line "-- insert NAME" stands for the text of insert/NAME.lua. `cmake -Dwhole=FOLDER -P embed_lua.cmake` writes the scripts
# with their inserts into that folder, for luacheck.
cmake_minimum_required(VERSION 3.25)
include(${CMAKE_CURRENT_LIST_DIR}/minify_lua.cmake)
set(lua_source ${CMAKE_CURRENT_LIST_DIR}/../src/store/redis)
file(GLOB scripts ${lua_source}/lua/*.lua)
file(GLOB inserts ${lua_source}/lua/insert/*.lua)
if(NOT CMAKE_SCRIPT_MODE_FILE)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scripts} ${inserts})
endif()

set(header "#pragma once
// Written by cmake/embed_lua.cmake from lua/*.lua. Change those, not this.
// clang-format off
#include <string_view>

namespace redlease::inline v0::detail::lua {
")
foreach(script ${scripts})
  get_filename_component(name ${script} NAME_WE)
  file(READ ${script} text)
  while(text MATCHES "-- insert ([a-z_]+)\n")
    set(line "${CMAKE_MATCH_0}")
    file(READ ${lua_source}/lua/insert/${CMAKE_MATCH_1}.lua insert)
    string(REPLACE "${line}" "${insert}" text "${text}")
  endwhile()
  if(whole)
    file(WRITE ${whole}/${name}.lua "${text}")
  endif()
  minify_lua("${text}" text)
  string(SHA1 sha "${text}")
  string(APPEND header "\ninline constexpr std::string_view ${name}_script = R\"lua(${text})lua\";\n")
  string(APPEND header "inline constexpr std::string_view ${name}_sha = \"${sha}\";\n")
endforeach()
string(APPEND header "
}  // namespace redlease::inline v0::detail::lua
")
set(written "")
if(EXISTS ${lua_source}/lua_text.hpp)
  file(READ ${lua_source}/lua_text.hpp written)
endif()
if(NOT written STREQUAL header)
  file(WRITE ${lua_source}/lua_text.hpp "${header}")
endif()
