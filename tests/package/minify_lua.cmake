cmake_minimum_required(VERSION 3.25)
include(${SOURCE}/cmake/minify_lua.cmake)
minify_lua([=[
-- It's a comment with one quote.
local a, b = 'x, y = z; -- no comment', "it's \" + 1"  -- and "another

  return a .. ' .. ' .. b, 1 .. '\\', a == ''
]=] minified)
set(expected [=[
local a,b='x, y = z; -- no comment',"it's \" + 1"
return a..' .. '..b,1 .. '\\',a==''
]=])
if(NOT minified STREQUAL expected)
  message(FATAL_ERROR "minify_lua wrote:\n${minified}")
endif()
