# Tests redlease against lock libraries of other languages that contend for the same key. `scripts/bench peers` also uses the
# program peer_redlease.
if(NOT REDLEASE_TEST_ALL OR NOT TARGET redlease_tool)
  return()
endif()
add_executable(peer_redlease ${PROJECT_SOURCE_DIR}/bench/peers/redlease.cpp)
target_link_libraries(peer_redlease PRIVATE redlease::redlease)
redlease_test(PROPERTIES LABELS peers)
target_compile_definitions(peers_test PRIVATE
  REDLEASE_TOOL="$<TARGET_FILE:redlease_tool>" PEER_REDLEASE="$<TARGET_FILE:peer_redlease>")
add_dependencies(peers_test peer_redlease redlease_tool)
