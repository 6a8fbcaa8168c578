# g++ 12 miscompiles some coroutines into a double free, which a sanitizer build by clang++ cannot show. So these programs,
# which cover every topology, link a copy of the library that has AddressSanitizer. No test is compiled or run twice.
# None of them may depend on support/sanitized.hpp, since their own sources have no sanitizer.
set(asan_programs
  cluster_move_test cluster_test faults_test front_contract_test guards_test lease_test queue_test
  quorum_test redis_backend_test replica_acks_test sentinel_suite_test sentinel_test topology_test)

get_target_property(sources redlease SOURCES)
list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/)
add_library(redlease_asan STATIC ${sources})
target_include_directories(redlease_asan PRIVATE ${PROJECT_SOURCE_DIR}/include)
set_target_properties(redlease_asan PROPERTIES UNITY_BUILD ON)
target_compile_features(redlease_asan PRIVATE cxx_std_20)
target_compile_options(redlease_asan PRIVATE -fsanitize=address -fno-omit-frame-pointer)
target_link_libraries(redlease_asan PRIVATE fmt::fmt hiredis::hiredis OpenSSL::SSL Threads::Threads)
# Options come before a program's objects, and the linker keeps the first copy of an inline function: the instrumented one.
target_link_options(redlease_asan INTERFACE
  -fsanitize=address LINKER:--whole-archive $<TARGET_FILE:redlease_asan> LINKER:--no-whole-archive)

foreach(program IN LISTS asan_programs)
  foreach(target ${program} ${program}_real)
    if(TARGET ${target})
      target_link_libraries(${target} PRIVATE redlease_asan)
    endif()
  endforeach()
endforeach()

# The asynchronous front is partly compiled into its users' coroutines, so these programs have the sanitizer themselves.
foreach(program async_test asio_test boost_asio_test)
  if(TARGET ${program} OR REDLEASE_TEST_ALL)  # then a missing Asio is an error
    target_compile_options(${program} PRIVATE -fsanitize=address -fno-omit-frame-pointer)
    set_target_properties(${program} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
    target_link_libraries(${program} PRIVATE redlease_asan)
  endif()
endforeach()
