// Tests that commands never overlap when several `redlease run` contend for one lease.
#include <algorithm>
#include <functional>
#include <memory>
#include <sstream>

#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// This script records its fence in $D/ran. It also detects an overlap, because mkdir fails while another copy is
// running.
constexpr auto detects_overlap =
    "mkdir $D/inside || echo overlap >> $D/overlaps; echo $REDLEASE_FENCE >> $D/ran; sleep 0.02; rmdir $D/inside";

TEST_F(ToolRun, TwoRunsNeverOverlapAndNonWaitingRunIsBusy) {
  REDLEASE_RUNNING(tool, {},
                   "mkdir $D/inside; echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done; rmdir $D/inside");
  EXPECT_EQ(script(detects_overlap).exit, 75);
  Tool second(run_arguments({"--wait", "forever"}, {"sh", "-c", detects_overlap}), with_server({}));
  ASSERT_TRUE(eventually([&] { return raw_.exists("nightly:{nightly}lease:queue"); }, 10s));
  EXPECT_FALSE(file_exists("ran"));
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 0);
  EXPECT_EQ(second.wait().exit, 0);
  EXPECT_FALSE(file_exists("overlaps"));
}

TEST_F(ToolRun, TwentyWaitingRunsExecuteOnceEachInTurn) {
  std::vector<std::unique_ptr<Tool>> tools;
  for (int i = 0; i < 20; ++i) {
    tools.push_back(std::make_unique<Tool>(
        run_arguments({"--wait", "forever", "--ttl", "20s"}, {"sh", "-c", detects_overlap}), with_server({})));
  }
  for (auto& tool : tools) {
    const auto result = tool->wait(Millis(60'000));
    EXPECT_EQ(result.exit, 0) << result.err;
  }
  EXPECT_FALSE(file_exists("overlaps"));
  std::istringstream ran(file_content("ran"));
  std::vector<std::uint64_t> fences{std::istream_iterator<std::uint64_t>(ran), {}};
  EXPECT_EQ(fences.size(), 20U);
  EXPECT_TRUE(std::is_sorted(fences.begin(), fences.end(), std::less_equal<>()));
  EXPECT_FALSE(raw_.exists("nightly"));
}

}  // namespace
}  // namespace redlease
