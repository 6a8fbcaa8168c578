# Links the test programs below, which cover every topology, with a copy of the library that is built with AddressSanitizer, so that
# every change is checked for mistakes with memory. Only the library is compiled twice. The tests' own sources get no sanitizer, so
# `sanitized` in framework/process/sanitized.hpp is false in them.
set(asan_programs
  async_test async_virtual_test async_asio_test async_asio_boost_test async_contract_test
  cluster_nodes_test cluster_virtual_test compatibility_test compatibility_virtual_test
  connections_test connections_virtual_test credentials_test credentials_virtual_test failover_test failover_virtual_test
  data_test data_virtual_test fencing_test fencing_virtual_test guards_test guards_virtual_test jobs_virtual_test leader_virtual_test
  leases_test leases_virtual_test memory_backend_test memory_backend_virtual_test observers_virtual_test process_virtual_test
  quorum_test quorum_virtual_test renewal_virtual_test scripts_test semaphores_virtual_test
  sentinel_backend_suite_test sentinel_test sentinel_virtual_test server_faults_test server_faults_virtual_test tls_test
  waiting_test waiting_virtual_test)

get_target_property(sources redlease SOURCES)
list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/)
add_library(redlease_asan STATIC ${sources})
target_include_directories(redlease_asan PRIVATE ${PROJECT_SOURCE_DIR}/include)
target_compile_features(redlease_asan PRIVATE cxx_std_23)
target_compile_options(redlease_asan PRIVATE -fsanitize=address -fno-omit-frame-pointer)
target_link_libraries(redlease_asan PRIVATE fmt::fmt hiredis::hiredis OpenSSL::SSL Threads::Threads)
# The linker keeps the first copy of an inline function that it sees. Link options come before a program's object files, so naming
# the archive here makes it keep the instrumented copy.
target_link_options(redlease_asan INTERFACE
  -fsanitize=address LINKER:--whole-archive $<TARGET_FILE:redlease_asan> LINKER:--no-whole-archive)

foreach(program IN LISTS asan_programs)
  if(TARGET ${program})
    target_link_libraries(${program} PRIVATE redlease_asan)
  endif()
endforeach()

# Parts of the asynchronous API are templates that are compiled into the caller's code, so these tests get the sanitizer too.
foreach(target async_objects async_asio_test async_asio_boost_test)
  if(TARGET ${target} OR REDLEASE_TEST_ALL)  # with REDLEASE_TEST_ALL, a missing Asio target is an error
    target_compile_options(${target} PRIVATE -fsanitize=address -fno-omit-frame-pointer)
    set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endif()
endforeach()
