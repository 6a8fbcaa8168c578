# Writes include/redlease/detail/backend/redis/lua_text.hpp, which has each script of src/lua and its SHA-1. That header
# is part of the repository, so that the sources compile without a build system. CMake writes it again if a script has
# changed.
#
# The server gets a script exactly as it is in its file, except that a line "-- include lib/NAME.lua" is replaced by that
# file, and that if_held.lua loses its comments and indentation. `cmake -Dwhole=FOLDER -P embed_lua.cmake` also writes these
# complete scripts into a folder, for luacheck and for the mutants.
cmake_minimum_required(VERSION 4.4)
set(lua_source ${CMAKE_CURRENT_LIST_DIR}/../src/lua)
set(lua_header ${CMAKE_CURRENT_LIST_DIR}/../include/redlease/detail/backend/redis/lua_text.hpp)
file(GLOB_RECURSE scripts RELATIVE ${lua_source} ${lua_source}/*.lua)
if(NOT CMAKE_SCRIPT_MODE_FILE)
  list(TRANSFORM scripts PREPEND ${lua_source}/ OUTPUT_VARIABLE lua_files)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lua_files})
endif()
set(libraries ${scripts})
list(FILTER libraries INCLUDE REGEX "^lib/")
list(FILTER scripts EXCLUDE REGEX "^lib/")

set(header "#pragma once
// Written by cmake/embed_lua.cmake from the scripts in src/lua. Change those, not this file.
// clang-format off
#include <string_view>

namespace redlease::inline v0::detail::lua {
")

# The file lib/meta.lua is embedded once, as the macro REDLEASE_LUA_META. The compiler joins adjacent string literals
# at no cost, whereas joining constants would take a constexpr loop over each character.
function(macro_of library out)
  cmake_path(GET library STEM stem)
  string(TOUPPER "REDLEASE_LUA_${stem}" macro)
  set(${out} ${macro} PARENT_SCOPE)
endfunction()

set(undefines "")
foreach(library IN LISTS libraries)
  macro_of(${library} macro)
  file(READ ${lua_source}/${library} text)
  string(APPEND header "\n#define ${macro} R\"lua(${text})lua\"\n")
  string(APPEND undefines "#undef ${macro}\n")
endforeach()

foreach(script IN LISTS scripts)
  file(READ ${lua_source}/${script} text)
  # Applications send this script with each write, and the server hashes all its text each time.
  if(script STREQUAL "if_held.lua")
    string(REGEX REPLACE " *--[^\n]*" "" text "${text}")
    string(REGEX REPLACE "\n +" "\n" text "${text}")
  endif()
  set(literal "R\"lua(${text})lua\"")
  string(REGEX MATCHALL "-- include lib/[a-z_]+\\.lua" include_lines "${text}")
  foreach(line IN LISTS include_lines)
    string(REGEX MATCH "lib/[a-z_]+\\.lua" library "${line}")
    file(READ ${lua_source}/${library} functions)
    string(REPLACE "${line}" "${functions}" text "${text}")
    macro_of(${library} macro)
    string(REPLACE "${line}" ")lua\" ${macro} R\"lua(" literal "${literal}")
  endforeach()

  # The script queue/acquire.lua gets the name queue_acquire.
  string(REGEX REPLACE "\\.lua$" "" name ${script})
  string(REPLACE "/" "_" name ${name})
  if(CMAKE_SCRIPT_MODE_FILE AND whole)
    file(WRITE ${whole}/${name}.lua "${text}")
  endif()
  string(SHA1 sha "${text}")
  string(APPEND header "\ninline constexpr std::string_view ${name}_script = ${literal};\n")
  string(APPEND header "inline constexpr std::string_view ${name}_sha = \"${sha}\";\n")
endforeach()
string(APPEND header "
${undefines}
}  // namespace redlease::inline v0::detail::lua
")

set(written "")
if(EXISTS ${lua_header})
  file(READ ${lua_header} written)
endif()
if(NOT written STREQUAL header)
  file(WRITE ${lua_header} "${header}")
endif()
