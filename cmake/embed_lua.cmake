# Writes include/redlease/detail/backend/redis/lua_text.hpp, which has each script of src/lua and its SHA-1. That header
# is part of the repository, so that the sources compile without a build system. CMake writes it again if a script has
# changed.
#
# The server gets a script exactly as it is in its file, except that a line "-- include FILE.lua" is replaced by that file, and
# so are such lines there. `cmake -Dwhole=FOLDER -P embed_lua.cmake` also writes these complete scripts into a folder, for
# luacheck and for the mutants.
cmake_minimum_required(VERSION 4.4)
set(lua_source ${CMAKE_CURRENT_LIST_DIR}/../src/lua)
set(lua_header ${CMAKE_CURRENT_LIST_DIR}/../include/redlease/detail/backend/redis/lua_text.hpp)
file(GLOB_RECURSE scripts RELATIVE ${lua_source} ${lua_source}/*.lua)
if(NOT CMAKE_SCRIPT_MODE_FILE)
  list(TRANSFORM scripts PREPEND ${lua_source}/ OUTPUT_VARIABLE lua_files)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lua_files})
endif()

set(header "#pragma once
// Written by cmake/embed_lua.cmake from the scripts in src/lua. Change those, not this file.
// clang-format off
#include <string_view>

namespace redlease::inline v0::detail::lua {
")

# The file lib/meta.lua is embedded once, as the macro REDLEASE_LUA_LIB_META. The compiler joins adjacent string literals at no
# cost, whereas joining constants would take a constexpr loop over each character.
function(macro_of file out)
  string(REGEX REPLACE "\\.lua$" "" stem ${file})
  string(MAKE_C_IDENTIFIER ${stem} name)
  string(TOUPPER REDLEASE_LUA_${name} ${out})
  return(PROPAGATE ${out})
endfunction()

set(include_line "-- include ([a-z_/]+\\.lua)")
set(undefines "")
foreach(file IN LISTS scripts)
  file(READ ${lua_source}/${file} text)
  while(text MATCHES "${include_line}")
    set(line "${CMAKE_MATCH_0}")
    macro_of(${CMAKE_MATCH_1} macro)
    string(REPLACE "${line}" ")lua\" ${macro} R\"lua(" text "${text}")
  endwhile()
  macro_of(${file} macro)
  string(APPEND header "\n#define ${macro} R\"lua(${text})lua\"\n")
  string(APPEND undefines "#undef ${macro}\n")
endforeach()

list(FILTER scripts EXCLUDE REGEX "^lib/")
foreach(script IN LISTS scripts)
  file(READ ${lua_source}/${script} text)
  while(text MATCHES "${include_line}")
    file(READ ${lua_source}/${CMAKE_MATCH_1} included)
    string(REPLACE "${CMAKE_MATCH_0}" "${included}" text "${text}")
  endwhile()

  # The script queue/acquire.lua gets the name queue_acquire.
  string(REGEX REPLACE "\\.lua$" "" name ${script})
  string(REPLACE "/" "_" name ${name})
  if(CMAKE_SCRIPT_MODE_FILE AND whole)
    file(WRITE ${whole}/${name}.lua "${text}")
  endif()
  string(SHA1 sha "${text}")
  macro_of(${script} macro)
  string(APPEND header "\ninline constexpr std::string_view ${name}_script = ${macro};\n")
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
