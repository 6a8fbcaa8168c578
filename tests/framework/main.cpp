// main() of every test program.
#include <fmt/format.h>
#include <fnmatch.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <filesystem>
#include <sstream>
#include <string>
#include <utility>

// Files with tests both for real and for virtual time are linked into two programs. In those programs, redlease_test()
// replaces these functions. The entries of each list are separated by semicolons.
[[gnu::weak]] bool is_virtual_time_program() { return false; }
[[gnu::weak]] const char* mixed_files() { return ""; }
[[gnu::weak]] const char* real_time_patterns() { return ""; }

namespace {

std::string full_name(const testing::TestInfo& test) {
  return fmt::format("{}.{}", test.test_suite_name(), test.name());
}

bool matches_any(const char* patterns, const std::string& text) {
  std::istringstream list(patterns);
  for (std::string pattern; std::getline(list, pattern, ';');) {
    if (::fnmatch(pattern.c_str(), text.c_str(), 0) == 0) return true;
  }
  return false;
}

// Both programs of a folder decide by the same lists, so each test of a mixed file runs in exactly one of them.
bool belongs_to_other_program(const testing::TestInfo& test) {
  if (!matches_any(mixed_files(), std::filesystem::path(test.file()).filename())) return false;
  const bool needs_real_time = matches_any(real_time_patterns(), full_name(test));
  return needs_real_time == is_virtual_time_program();
}

std::string default_filter() {
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  std::string excluded;
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      if (belongs_to_other_program(test)) excluded += full_name(test) + ":";
    }
  }
  return excluded.empty() ? "*" : "*-" + excluded;
}

// Prints where a test is written, and the command that runs it alone. It does so before the test begins, so that the
// lines are also there if the test crashes or times out. CTest shows them only for tests that fail.
class LocationPrinter : public testing::EmptyTestEventListener {
 public:
  explicit LocationPrinter(std::string program) : program_(std::move(program)) {}

  void OnTestStart(const testing::TestInfo& test) override {
    fmt::print("[ SOURCE   ] {}:{}\n", test.file(), test.line());
    fmt::print("[ RERUN    ] '{}' --gtest_filter={}\n", program_, full_name(test));
    std::fflush(stdout);
  }

 private:
  const std::string program_;
};

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (testing::GTEST_FLAG(filter) == "*") testing::GTEST_FLAG(filter) = default_filter();
  if (!testing::GTEST_FLAG(brief)) testing::UnitTest::GetInstance()->listeners().Append(new LocationPrinter(argv[0]));
  return RUN_ALL_TESTS();
}
