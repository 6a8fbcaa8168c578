# Each program gives an input to code that reads input from outside, and checks the result. As tests, the programs run the
# files in corpus/, with any compiler. With REDLEASE_FUZZ, libFuzzer generates more inputs: see scripts/fuzz.
option(REDLEASE_FUZZ "Link the fuzz targets with libFuzzer, which needs clang" OFF)

set(readers redlease::under_test)
if(REDLEASE_FUZZ)
  add_custom_target(fuzz)
  # Only the sources that read input, and those that they need: building all takes longer than fuzzing. Calls that no input
  # reaches may lead to other sources, so the linker ignores what is missing. An input that does reach one ends as a crash.
  set(sources
    base/clock.cpp base/endpoint.cpp base/error.cpp base/fork.cpp base/types.cpp
    plan/quorum_round.cpp
    store/cluster/slots.cpp
    store/quorum/counted_call.cpp store/quorum/fenced_call.cpp store/quorum/lanes.cpp store/quorum/quorum_call.cpp
    store/quorum/quorum_commands.cpp store/quorum/quorum_grants.cpp store/quorum/quorum_nodes.cpp
    store/quorum/renewal_call.cpp
    store/redis/acquire_command.cpp store/redis/fenced_set_command.cpp store/redis/inspect_command.cpp
    store/redis/pipeline.cpp store/redis/release_command.cpp
    store/redis/renew_command.cpp store/redis/replica_acks.cpp store/redis/script_call.cpp
    wire/connect.cpp wire/connection.cpp wire/dialer.cpp wire/handshake.cpp wire/resolve.cpp wire/resp.cpp
    wire/sentinels.cpp wire/server_errors.cpp wire/tcp.cpp wire/tls.cpp wire/tls_transport.cpp)
  list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/src/)
  set(readers redlease_readers)
  add_library(${readers} STATIC ${sources})
  target_include_directories(${readers} PUBLIC ${PROJECT_SOURCE_DIR}/include)
  target_compile_features(${readers} PUBLIC cxx_std_20)
  target_link_libraries(${readers} PUBLIC fmt::fmt hiredis::hiredis OpenSSL::SSL Threads::Threads)
  set_target_properties(${readers} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 12)
endif()

# fuzz_target(name): name.cpp, with the files in corpus/name.
function(fuzz_target name)
  add_executable(fuzz_${name} ${name}.cpp)
  target_include_directories(fuzz_${name} PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(fuzz_${name} PRIVATE ${readers} fmt::fmt hiredis::hiredis)
  if(REDLEASE_FUZZ)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer -no-pie LINKER:--unresolved-symbols=ignore-all)
    add_dependencies(fuzz fuzz_${name})
  else()
    target_sources(fuzz_${name} PRIVATE corpus.cpp)
    add_test(NAME fuzz.${name} COMMAND fuzz_${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(fuzz.${name} PROPERTIES TIMEOUT 60)
  endif()
endfunction()

foreach(name reader answers servers messages urls)
  fuzz_target(${name})
endforeach()
if(TARGET redlease_tool)
  fuzz_target(arguments)
  if(REDLEASE_FUZZ)
    # Only what reads the command line. What the commands do is not even linked.
    get_target_property(sources redlease_tool_parts SOURCES)
    list(FILTER sources INCLUDE REGEX "^(commands|input)/|/(doctor|inherited|output|shell_word|text).cpp$")
    list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/src/cli/)
    add_library(redlease_tool_readers STATIC ${sources})
    target_include_directories(redlease_tool_readers PUBLIC ${PROJECT_SOURCE_DIR}/src)
    target_link_libraries(redlease_tool_readers PUBLIC ${readers} CLI11::CLI11 fmt::fmt nlohmann_json::nlohmann_json)
    set_target_properties(redlease_tool_readers PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 9)
    target_link_libraries(fuzz_arguments PRIVATE redlease_tool_readers)
  else()
    target_link_libraries(fuzz_arguments PRIVATE redlease_tool_parts)
  endif()
endif()
