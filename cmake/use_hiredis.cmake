# Makes redlease use the project's hiredis, and the headers that belong to that library. The layout of hiredis' structures changes
# with its major version, but the names of its functions do not. So the linker accepts a library that does not fit the headers,
# and the program fails only when it runs.
#
# This is not a part of Findhiredis.cmake, because CMake does not run that file if FetchContent or CPM has taken over the package.

# Sets `out` to a property of a target, or to "" if the target lacks it. get_property() would unset `out` in that case, and a
# variable of that name in the user's cache would show through.
function(redlease_get_target_property out target property)
  get_target_property(value ${target} ${property})
  if(NOT value)
    set(value "")
  endif()
  set(${out} "${value}" PARENT_SCOPE)
endfunction()

# Sets `out` to the target that `name` stands for. An alias can neither be changed nor get an alias of its own.
function(redlease_resolve_alias name out)
  redlease_get_target_property(target ${name} ALIASED_TARGET)
  if(NOT target)
    set(target ${name})
  endif()
  set(${out} ${target} PARENT_SCOPE)
endfunction()

# Looks for hiredis' headers in the folders that a target names, and never in those of the system. It sets these variables:
#   headers              the folder with the headers, or "" if there is none
#   headers_owner        the target that names that folder
#   headers_need_link    whether that target lacks the folder around hiredis/, which `#include <hiredis/read.h>` needs
function(redlease_find_hiredis_headers name)
  redlease_resolve_alias(${name} target)
  redlease_get_target_property(type ${target} TYPE)
  redlease_get_target_property(imported ${target} IMPORTED)
  redlease_get_target_property(folders ${target} INTERFACE_INCLUDE_DIRECTORIES)
  list(FILTER folders EXCLUDE REGEX "INSTALL_INTERFACE:")
  # This leaves only the folder of $<BUILD_INTERFACE:folder>, and of Conan's $<$<CONFIG:Release>:folder>.
  string(REGEX REPLACE "\\$<[^;]*:|>" "" folders "${folders}")

  # hiredis' sources and pkg-config name the folder with the headers, an installation names the one around it, and the package of
  # hiredis 1.0 names only its prefix.
  list(TRANSFORM folders APPEND /hiredis OUTPUT_VARIABLE nested)
  list(TRANSFORM folders APPEND /include/hiredis OUTPUT_VARIABLE in_prefix)
  set(source_folder "")
  if(NOT imported)
    redlease_get_target_property(source_folder ${target} SOURCE_DIR)
  endif()
  foreach(folder IN LISTS source_folder folders nested in_prefix)
    if(EXISTS ${folder}/hiredis.h AND EXISTS ${folder}/read.h)
      set(headers ${folder} PARENT_SCOPE)
      set(headers_owner ${target} PARENT_SCOPE)
      set(headers_need_link TRUE PARENT_SCOPE)
      if(folder IN_LIST nested)
        set(headers_need_link FALSE PARENT_SCOPE)
      endif()
      return()
    endif()
  endforeach()

  # An interface library may only wrap the real target, such as PkgConfig::hiredis.
  set(headers "")
  if(type STREQUAL "INTERFACE_LIBRARY")
    redlease_get_target_property(libraries ${target} INTERFACE_LINK_LIBRARIES)
    foreach(library IN LISTS libraries)
      if(TARGET "${library}" AND NOT headers)
        redlease_find_hiredis_headers(${library})
      endif()
    endforeach()
  endif()
  foreach(result headers headers_owner headers_need_link)
    set(${result} "${${result}}" PARENT_SCOPE)
  endforeach()
endfunction()

# Sets `out` to the version of the headers in a folder, or to "" if they are not there.
function(redlease_read_hiredis_version folder out)
  set(version "")
  if(folder AND EXISTS ${folder}/hiredis.h)
    file(STRINGS ${folder}/hiredis.h version REGEX "^#define HIREDIS_(MAJOR|MINOR|PATCH) [0-9]+")
    string(REGEX REPLACE "[^0-9;]" "" version "${version}")
    string(REPLACE ";" "." version "${version}")
  endif()
  set(${out} "${version}" PARENT_SCOPE)
endfunction()

# Sets `out` to whether two versions differ in their major number. An unknown version is neither less nor greater than another,
# and is left to the library's check at run time.
function(redlease_hiredis_versions_conflict first second out)
  string(REGEX MATCH "^[0-9]+" first_major "${first}")
  string(REGEX MATCH "^[0-9]+" second_major "${second}")
  set(${out} FALSE PARENT_SCOPE)
  if(first_major LESS second_major OR first_major GREATER second_major)
    set(${out} TRUE PARENT_SCOPE)
  endif()
endfunction()

# Stops CMake if the project has a hiredis that conflicts with this version. The check waits until the whole project has been
# read, because the project may add its hiredis after redlease.
function(redlease_expect_hiredis version)
  set_property(GLOBAL PROPERTY redlease_hiredis_version "${version}")
  cmake_language(DEFER DIRECTORY ${CMAKE_SOURCE_DIR} CALL redlease_check_hiredis)
endfunction()

function(redlease_check_hiredis)
  if(REDLEASE_SKIP_HIREDIS_CHECK)
    return()
  endif()
  get_property(expected GLOBAL PROPERTY redlease_hiredis_version)
  foreach(name hiredis hiredis::hiredis)
    if(NOT TARGET ${name})
      continue()
    endif()
    redlease_find_hiredis_headers(${name})
    redlease_read_hiredis_version("${headers}" version)
    redlease_hiredis_versions_conflict("${expected}" "${version}" conflict)
    if(conflict)
      message(FATAL_ERROR "redlease uses hiredis ${expected}, but this project's target ${name} is hiredis ${version}, and a program "
        "cannot have both. Add your hiredis to the project before redlease. An installed redlease must also be built again with "
        "that hiredis, unless you use its component source. If no program links both redlease and that target, skip this check "
        "with -DREDLEASE_SKIP_HIREDIS_CHECK=ON.")
    endif()
  endforeach()
endfunction()

# Provides hiredis::hiredis, for `#include <hiredis/read.h>`. That is the project's target hiredis::hiredis or hiredis if there is
# one, and otherwise an installed hiredis. It sets hiredis_VERSION, and redlease_hiredis_error to a message or to "".
function(redlease_use_hiredis)
  if(NOT TARGET hiredis::hiredis AND NOT TARGET hiredis)
    list(PREPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_FUNCTION_LIST_DIR})
    find_package(hiredis MODULE QUIET)
  endif()

  if(NOT TARGET hiredis::hiredis AND NOT TARGET hiredis)
    set(error "hiredis was not found. Install libhiredis-dev (Debian, Ubuntu) or hiredis, set hiredis_ROOT, \
or add your own hiredis to the project before redlease.")
    if(hiredis_FOUND)
      set(error "This project provides the package hiredis, but no target hiredis or hiredis::hiredis. Define one before redlease.")
    endif()
    set(redlease_hiredis_error "${error}" PARENT_SCOPE)
    return()
  endif()

  if(NOT TARGET hiredis::hiredis)
    redlease_resolve_alias(hiredis target)
    redlease_get_target_property(type ${target} TYPE)
    if(NOT type MATCHES "_LIBRARY$")  # such as the target of ExternalProject_Add
      set(redlease_hiredis_error "This project's target hiredis is not a library. \
Describe the library that it builds as an imported target hiredis::hiredis, before redlease." PARENT_SCOPE)
      return()
    endif()
    add_library(hiredis::hiredis ALIAS ${target})
  endif()

  redlease_find_hiredis_headers(hiredis::hiredis)
  if(headers AND headers_need_link)
    set(around ${CMAKE_CURRENT_BINARY_DIR}/redlease_hiredis)
    file(MAKE_DIRECTORY ${around})
    file(CREATE_LINK ${headers} ${around}/hiredis SYMBOLIC)
    target_include_directories(${headers_owner} BEFORE INTERFACE $<BUILD_INTERFACE:${around}>)
  elseif(NOT headers AND hiredis_INCLUDE_DIR)
    set(headers ${hiredis_INCLUDE_DIR}/hiredis)
    redlease_resolve_alias(hiredis::hiredis target)
    target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${hiredis_INCLUDE_DIR}>)
  elseif(NOT headers)
    set(redlease_hiredis_error "No include directory of this project's hiredis target has hiredis.h or hiredis/hiredis.h, \
and the system's headers may not fit that library. Add the directory to the target with target_include_directories(). \
If only the build creates the headers, set hiredis_INCLUDE_DIR to the directory that will have hiredis/hiredis.h." PARENT_SCOPE)
    return()
  endif()

  redlease_read_hiredis_version(${headers} version)
  if(version AND version VERSION_LESS 0.14)
    set(redlease_hiredis_error "redlease needs hiredis 0.14 or newer, but ${headers} has ${version}." PARENT_SCOPE)
    return()
  endif()

  redlease_expect_hiredis("${version}")
  set(hiredis_VERSION "${version}" PARENT_SCOPE)
  set(redlease_hiredis_error "" PARENT_SCOPE)
endfunction()
