// main() of every test program. It tells scripts/lib/tests.sh whether a failed run may be repeated.
#include <gtest/gtest.h>

#include <atomic>
#include <iostream>
#include <string_view>

#include "support/in_time.hpp"

namespace {

struct FailureKinds : testing::EmptyTestEventListener {
  void OnTestPartResult(const testing::TestPartResult& part) override {
    if (part.failed())
      (std::string_view(part.message()).starts_with(redlease::time_limit_missed) ? late : wrong) = true;
  }
  std::atomic<bool> late{false}, wrong{false};
};

}  // namespace

// tests/CMakeLists.txt replaces it in programs that run only some of the tests that they contain.
[[gnu::weak]] const char* default_test_filter() { return "*"; }

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (testing::GTEST_FLAG(filter) == "*") testing::GTEST_FLAG(filter) = default_test_filter();
  auto* const failures = new FailureKinds;
  testing::UnitTest::GetInstance()->listeners().Append(failures);  // takes ownership
  const int status = RUN_ALL_TESTS();
  if (failures->late && !failures->wrong) std::cout << "Only time limits were missed." << std::endl;
  return status;
}
