# Locks of other languages beside ours, on one key. peer_redlease is also what scripts/bench peers measures.
add_executable(peer_redlease ${PROJECT_SOURCE_DIR}/bench/peers/redlease.cpp)
target_link_libraries(peer_redlease PRIVATE redlease::redlease)
set(test_properties LABELS peers)
redlease_test(peers_test contenders.cpp peers_test.cpp roll.cpp)
target_compile_definitions(peers_test PRIVATE
  REDLEASE_TOOL="$<TARGET_FILE:redlease_tool>" PEER_REDLEASE="$<TARGET_FILE:peer_redlease>"
  REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
add_dependencies(peers_test peer_redlease redlease_tool)
