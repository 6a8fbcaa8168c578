// The main() of every test program. It skips the tests that belong to the folder's other program, and prints how to
// rerun each test.
#include <fmt/format.h>
#include <fnmatch.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

// A folder with tests in virtual time has two programs, one for real time and one for virtual time. Both contain all of
// the folder's tests. For those programs, redlease_test() in tests/functions.cmake generates definitions that override
// these weak ones. The entries of each list are separated by semicolons.
[[gnu::weak]] bool is_virtual_time_program() { return false; }
[[gnu::weak]] const char* virtual_files() { return ""; }
[[gnu::weak]] const char* mixed_files() { return ""; }
[[gnu::weak]] const char* real_time_patterns() { return ""; }

namespace {

std::string full_name(const testing::TestInfo& test) {
  return fmt::format("{}.{}", test.test_suite_name(), test.name());
}

bool is_listed(const char* files, std::string_view path) {
  const std::string_view file = path.substr(path.rfind('/') + 1);
  return fmt::format(";{};", files).find(fmt::format(";{};", file)) != std::string::npos;
}

bool needs_real_time(const testing::TestInfo& test) {
  const std::string name = full_name(test);
  std::istringstream patterns(real_time_patterns());
  for (std::string pattern; std::getline(patterns, pattern, ';');) {
    if (::fnmatch(pattern.c_str(), name.c_str(), 0) == 0) return true;
  }
  return false;
}

bool runs_in_virtual_time(const testing::TestInfo& test) {
  if (is_listed(mixed_files(), test.file())) return !needs_real_time(test);
  return is_listed(virtual_files(), test.file());
}

// Returns the filter without the tests that belong to the folder's other program. Both programs decide by the same
// lists, so each test runs in exactly one of them.
std::string without_other_program(std::string filter) {
  // GoogleTest prints the filter, so keep it short if it only names single tests, as those of CTest do.
  const std::string wanted = filter;
  const bool names_single_tests = !wanted.empty() && wanted.find_first_of("*?-") == wanted.npos;
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      if (runs_in_virtual_time(test) == is_virtual_time_program()) continue;
      if (names_single_tests && wanted.find(full_name(test)) == wanted.npos) continue;
      const bool has_exclusions = filter.find('-') != filter.npos;
      filter += (has_exclusions ? ":" : "-") + full_name(test);
    }
  }
  return filter;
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
  testing::GTEST_FLAG(filter) = without_other_program(testing::GTEST_FLAG(filter));
  if (!testing::GTEST_FLAG(brief)) testing::UnitTest::GetInstance()->listeners().Append(new LocationPrinter(argv[0]));
  return RUN_ALL_TESTS();
}
