# Defines minify_lua(TEXT OUT), which removes a script's comments and spaces, and gives its variables short names.
#
# It knows only as much Lua as if_held.lua uses: strings are in single quotes and contain none, and each name that is
# not listed below and does not follow a dot or a colon is a local variable.
function(minify_lua text out)
  set(kept_names
      and break do else elseif end false for function if in local nil not or repeat return then true until while
      ARGV KEYS cmsgpack err math pcall redis table tonumber type unpack)
  # Semicolons and brackets have a meaning in CMake's lists, so other characters stand in for them.
  string(REPLACE ";" "`" text "${text}")
  string(REPLACE "[" "@" text "${text}")
  string(REPLACE "]" "&" text "${text}")
  string(REGEX MATCHALL "--[^\n]*|'[^']*'|\\.\\.|[.:]?[A-Za-z0-9_]+|[^ \n]" tokens "${text}")

  set(letters "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
  set(variables "")
  set(result "")
  set(previous "")
  foreach(token IN LISTS tokens)
    if(token MATCHES "^--")
      continue()
    endif()
    if(token MATCHES "^[A-Za-z_]" AND NOT token IN_LIST kept_names)
      list(APPEND variables ${token})
      list(REMOVE_DUPLICATES variables)
      list(FIND variables ${token} index)
      math(EXPR letter "${index} % 52")
      math(EXPR round "${index} / 52")
      string(SUBSTRING ${letters} ${letter} 1 token)
      if(round GREATER 0)
        string(APPEND token ${round})
      endif()
    endif()
    # Two words would become one, and so would a number and "..", or two minus signs.
    if("${previous} ${token}" MATCHES "^[^']*[A-Za-z0-9_] [A-Za-z0-9_]|^[0-9]+ \\.|^- -")
      string(APPEND result " ")
    endif()
    string(APPEND result "${token}")
    set(previous "${token}")
  endforeach()

  string(REPLACE "`" ";" result "${result}")
  string(REPLACE "@" "[" result "${result}")
  string(REPLACE "&" "]" result "${result}")
  # The spaces at the end leave room for a mutant, which must fit into the place of the script (scripts/mutants).
  set(${out} "${result}        " PARENT_SCOPE)
endfunction()
