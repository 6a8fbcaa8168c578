// main() of every test program.
#include <gtest/gtest.h>

// tests/CMakeLists.txt replaces it in programs that run only some of the tests that they contain.
[[gnu::weak]] const char* default_test_filter() { return "*"; }

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (testing::GTEST_FLAG(filter) == "*") testing::GTEST_FLAG(filter) = default_test_filter();
  return RUN_ALL_TESTS();
}
