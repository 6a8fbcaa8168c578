# The public headers need std::stop_token, which some standard libraries lack. Said here, since the compiler's own errors do
# not name the cure.
include(CheckCXXSourceCompiles)
function(check_stop_token)  # for a scope of its own
  set(CMAKE_CXX_STANDARD 20)
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  check_cxx_source_compiles("#include <stop_token>\nstd::stop_source source;" REDLEASE_HAS_STOP_TOKEN)
endfunction()
check_stop_token()
if(NOT REDLEASE_HAS_STOP_TOKEN)
  unset(REDLEASE_HAS_STOP_TOKEN CACHE)  # so that the next run looks again
  message(FATAL_ERROR "redlease needs std::stop_token, and this compiler's standard library has none. Use g++ 11 or "
    "newer. libc++ has it from version 20 on: with an older one, use libstdc++ (leave out -stdlib=libc++), "
    "or on macOS and FreeBSD install a newer LLVM.")
endif()
