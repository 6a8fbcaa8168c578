// Tests that the shell completions and the manual page have exactly the commands and options that the tool has.
#include <gtest/gtest.h>

#include <array>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <sstream>

#include "framework/tool/tool.hpp"

namespace redlease {
namespace {

using Names = std::set<std::string>;

std::string content(const std::string& file) {
  std::ifstream in(std::string(REDLEASE_SOURCE_DIR) + "/" + file, std::ios::binary);
  EXPECT_TRUE(in) << file;
  return {std::istreambuf_iterator<char>(in), {}};
}

// Runs a shell command, and returns its output (including stderr) and its wait status.
std::pair<std::string, int> output_of(const std::string& command) {
  FILE* pipe = ::popen((command + " 2>&1").c_str(), "r");
  std::string out;
  std::array<char, 4096> buffer{};
  for (std::size_t n = 0; (n = std::fread(buffer.data(), 1, buffer.size(), pipe)) > 0;) out.append(buffer.data(), n);
  return {out, ::pclose(pipe)};
}

std::string help(std::vector<std::string> arguments) {
  arguments.emplace_back("--help");
  const auto result = run_tool(arguments);
  EXPECT_EQ(result.exit, 0) << result.err;
  return result.out;
}

// Returns the long options that a help text lists.
Names options_in(const std::string& text) {
  Names out;
  const std::regex option(R"(^  (?:-[a-z], )?(--[a-z-]+))", std::regex::multiline);
  for (std::sregex_iterator it(text.begin(), text.end(), option), end; it != end; ++it) out.insert((*it)[1]);
  return out;
}

std::string after(const std::string& text, const std::string& mark) {
  const auto at = text.find(mark);
  EXPECT_NE(at, text.npos) << mark;
  return at == text.npos ? "" : text.substr(at);
}

Names commands() {
  Names out;
  const std::string text = after(help({}), "\nCommands:\n");
  const std::regex command(R"(^  ([a-z]+)  )", std::regex::multiline);
  for (std::sregex_iterator it(text.begin(), text.end(), command), end; it != end; ++it) out.insert((*it)[1]);
  EXPECT_GT(out.size(), 8U);
  return out;
}

// Returns the options of each command, according to its help. The entry "every" has the options that all commands
// share, except --help.
std::map<std::string, Names> options_by_command() {
  std::map<std::string, Names> out;
  for (const auto& command : commands()) out[command] = options_in(help({command}));
  out["every"] = options_in(run_tool({"help", "options"}).out);
  out["every"].erase("--help");
  return out;
}

// Returns the long options in each branch of a shell script's `case` statement.
std::map<std::string, Names> options_in_cases(const std::string& script) {
  std::map<std::string, Names> out;
  const std::regex branch(R"(^ +([a-z]+)\)([^;]*);;)", std::regex::multiline);
  const std::regex option(R"(--[a-z][a-z-]*)");
  for (std::sregex_iterator it(script.begin(), script.end(), branch), end; it != end; ++it) {
    const std::string body = (*it)[2];
    Names& words = out[(*it)[1]];
    for (std::sregex_iterator at(body.begin(), body.end(), option); at != end; ++at) words.insert(at->str());
  }
  return out;
}

Names completed(const std::string& words) {
  std::string script = ". '" REDLEASE_SOURCE_DIR "/src/cli/completions/redlease.bash'; COMP_WORDS=(" + words + ")";
  script += R"(; COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _redlease; printf "%s\n" "${COMPREPLY[@]}")";
  const TempDir directory;
  std::ofstream(directory.path() + "/script") << script;
  const auto [out, status] = output_of("bash " + directory.path() + "/script");
  EXPECT_EQ(status, 0) << out;
  std::istringstream lines(out);
  Names all;
  for (std::string line; std::getline(lines, line);) {
    if (!line.empty()) all.insert(line);
  }
  return all;
}

Names joined(Names one, const Names& other) {
  one.insert(other.begin(), other.end());
  return one;
}

TEST(Completion, BashCompletionMatchesTool) {
  auto expected = options_by_command();
  const Names every = joined(expected["every"], {"--help"});
  expected.erase("every");
  EXPECT_EQ(completed("redlease ''"), joined(joined(commands(), every), {"--version", "help"}));
  for (const auto& [command, options] : expected) {
    EXPECT_EQ(completed("redlease " + command + " --"), joined(options, every)) << command;
    EXPECT_EQ(completed("redlease --json --prefix x: " + command + " key --"), joined(options, every)) << command;
  }
}

TEST(Completion, BashCompletesOptionValues) {
  EXPECT_EQ(completed("redlease ac"), Names{"acquire"});
  EXPECT_EQ(completed("redlease help ''"), joined(commands(), {"help", "options"}));
  EXPECT_EQ(completed("redlease wait key --wait f"), Names{"forever"});
  EXPECT_EQ(completed("redlease wait key --wait = f"), Names{"forever"});
  EXPECT_EQ(completed("redlease acquire key --label ''"), Names{});
  EXPECT_EQ(completed("redlease acquire key --label --"), Names{});
  EXPECT_EQ(completed("redlease ls --sort ''"), (Names{"age", "name", "waiters"}));
  EXPECT_EQ(completed("redlease show ''"), Names{});
  EXPECT_EQ(completed("redlease trace key --output '" REDLEASE_SOURCE_DIR "/LICEN'"),
            Names{REDLEASE_SOURCE_DIR "/LICENSE"});
  EXPECT_EQ(completed("redlease run key -- bas").count("bash"), 1U);
  EXPECT_EQ(completed("redlease run key -- bash --"), Names{});
}

TEST(Completion, ZshCompletionIsValidAndMatchesTool) {
  const auto [said, status] = output_of("zsh -n '" REDLEASE_SOURCE_DIR "/src/cli/completions/_redlease'");
  EXPECT_EQ(status, 0) << said;
  const std::string script = content("src/cli/completions/_redlease");
  auto offered = options_in_cases(script);
  const std::regex option(R"(--[a-z][a-z-]*)");
  const std::string common = script.substr(0, script.find("\n)\n"));
  for (std::sregex_iterator it(common.begin(), common.end(), option), end; it != end; ++it) {
    offered["every"].insert(it->str());
  }
  offered["every"].erase("--help");
  for (const auto& [command, options] : options_by_command()) EXPECT_EQ(offered[command], options) << command;
  Names described;
  const std::regex one(R"(^    '([a-z]+):[^']+'$)", std::regex::multiline);
  for (std::sregex_iterator it(script.begin(), script.end(), one), end; it != end; ++it) described.insert((*it)[1]);
  EXPECT_EQ(described, joined(commands(), {"help"}));
}

Names options_mentioned(const std::string& text) {
  const std::regex option("--[a-z][a-z-]*");
  return {std::sregex_token_iterator(text.begin(), text.end(), option), std::sregex_token_iterator()};
}

TEST(Manual, ManualDescribesEveryOptionUnderItsCommand) {
  const std::string page = content("docs/tool.md");
  for (const auto& [command, options] : options_by_command()) {
    const std::string rest = after(page, command == "every" ? "\n## Options\n" : "\n### " + command + "\n");
    const Names described = options_mentioned(rest.substr(0, rest.find("\n#", 1)));
    for (const auto& option : options) EXPECT_TRUE(described.contains(option)) << command << " " << option;
  }
}

TEST(Manual, ManualHasNoUnknownOption) {
  Names known{"--help", "--version", "--foreground"};  // --foreground is an option of timeout(1)
  for (const auto& [command, options] : options_by_command()) known = joined(known, options);
  for (const auto& option : options_mentioned(content("docs/tool.md"))) EXPECT_TRUE(known.contains(option)) << option;
}

}  // namespace
}  // namespace redlease
