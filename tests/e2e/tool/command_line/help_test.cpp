// Tests the tool's help texts, and that they fit a screen of 80 columns and 24 rows.
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "cli/base/text.hpp"
#include "framework/tool/tool.hpp"

namespace redlease {
namespace {

void expect_plain_help(const std::string& text) {
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) EXPECT_LT(cli::columns_of(line), 80U) << line;
  for (const char* residue : {":INT", "REQUIRED", "(Env:", "Positionals", "SUBCOMMAND", "man redlease", "docs/"}) {
    EXPECT_EQ(text.find(residue), text.npos) << residue << " in " << text;
  }
}

TEST(ToolHelp, OverviewFitsOneScreenWithCommandsAndAnExample) {
  const auto help = run_tool({"--help"});
  EXPECT_EQ(help.exit, 0);
  expect_plain_help(help.out);
  EXPECT_LT(std::ranges::count(help.out, '\n'), 24) << "the prompt needs a line too";
  EXPECT_NE(help.out.find("\nCommands:\n  run "), std::string::npos) << help.out;
  EXPECT_NE(help.out.find("\nExample: redlease run "), std::string::npos) << help.out;
}

TEST(ToolHelp, BareToolAndHelpCommandPrintTheOverview) {
  const std::string overview = run_tool({"--help"}).out;
  const auto bare = run_tool({}), help = run_tool({"help"});
  EXPECT_EQ(bare.out, overview);
  EXPECT_EQ(run_tool({"-h"}).out, overview);
  EXPECT_EQ(bare.exit, 64);
  EXPECT_EQ(help.out, overview);
  EXPECT_EQ(help.exit, 0);
}

TEST(ToolHelp, EveryCommandHasHelpWithAnExample) {
  for (const std::string command : {"run", "acquire", "renew", "release", "show", "ls", "wait", "break", "reset",
                                    "watch", "trace", "doctor", "bench", "help"}) {
    const auto help = run_tool({"help", command});
    EXPECT_EQ(help.exit, 0) << help.err;
    EXPECT_EQ(help.out, run_tool({command, "--help"}).out);
    EXPECT_EQ(help.out, run_tool({command, "-h"}).out);
    expect_plain_help(help.out);
    EXPECT_FALSE(help.out.contains("[REDLEASE_URL]")) << "the common options have their own help";
    const auto example = help.out.find("\nExample:\n");
    EXPECT_NE(help.out.find("redlease " + command + " ", example), std::string::npos) << help.out;
  }
  EXPECT_NE(run_tool({"help", "run"}).out.find("Usage: redlease run KEY [OPTIONS] -- COMMAND"), std::string::npos);
}

TEST(ToolHelp, CommonOptionsNameTheirEnvironmentVariables) {
  const auto help = run_tool({"help", "options"});
  expect_plain_help(help.out);
  EXPECT_NE(help.out.find("[REDLEASE_URL]"), std::string::npos) << help.out;
}

}  // namespace
}  // namespace redlease
