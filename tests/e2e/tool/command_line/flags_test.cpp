// Tests that the tool's error messages name its command-line flags, such as --ttl, instead of the library's C++
// options.
#include "cli/base/flags.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <regex>

#include "framework/servers/tls_redis_server.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

namespace fs = std::filesystem;
using cli::with_flags;

const fs::path library = REDLEASE_SOURCE_DIR "/include/redlease", tool = REDLEASE_SOURCE_DIR "/src/cli";

std::string text_of(const fs::path& file) {
  std::ifstream in(file);
  return {std::istreambuf_iterator<char>(in), {}};
}

// Calls `on_match` for each match of the regular expression in each file below the folder.
template <class OnMatch>
void each_match(const fs::path& folder, const std::regex& expression, OnMatch on_match) {
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    if (!entry.is_regular_file()) continue;
    const std::string text = text_of(entry.path());
    for (std::sregex_iterator it(text.begin(), text.end(), expression), end; it != end; ++it)
      on_match(entry.path(), *it);
  }
}

TEST(Flags, FlagsReplaceEveryOptionNamedInLibraryErrors) {
  int found = 0;
  each_match(library, std::regex(R"re("[^"\n]*(?:Lease|Client|Tls)Options::[^"\n]*")re"),
             [&](const fs::path& file, const std::smatch& literal) {
               // Skip the messages that the tool cannot cause. It sets no clock or store, passes no guard's options to
               // a plain Lease, and makes no asynchronous call.
               const std::string text = literal.str();
               if (std::regex_search(text, std::regex("Options::(clock|store)|needs a guard|asynchronous call")))
                 return;
               ++found;
               EXPECT_EQ(with_flags(text).find("Options::"), std::string::npos) << file << ": " << text;
             });
  EXPECT_GE(found, 4);
}

TEST(Flags, FlagsReplaceEveryValidatedLeaseOption) {
  const std::string all = text_of(library / "detail/base/options.ipp");
  const auto begin = all.find("validate(const LeaseOptions&"), end = all.find("validate(const ClientOptions&");
  ASSERT_LT(begin, end);
  const std::string text = all.substr(begin, end - begin);
  const std::regex message(R"re(return "(\w+) )re");
  int found = 0;
  for (std::sregex_iterator it(text.begin(), text.end(), message), none; it != none; ++it, ++found) {
    // A command cannot report its progress, so the tool never sets that option.
    if ((*it)[1] == "progress_timeout") continue;
    EXPECT_TRUE(with_flags("LeaseOptions::" + (*it)[1].str()).starts_with("--")) << (*it)[1];
  }
  EXPECT_GE(found, 7);
}

TEST(Flags, ToolReadsErrorDetailOnlyThroughUserMessage) {
  each_match(tool, std::regex(R"re((\.|->)detail\b)re"), [](const fs::path& file, const std::smatch&) {
    EXPECT_EQ(file.filename(), "flags.cpp") << "user_message(error) says it in the words of the command line";
  });
}

TEST(Flags, ToolOutputNamesFlags) {
  const testing_support::TlsRedisServer server;
  struct Case {
    std::vector<std::string> given;
    std::string said;
  };
  for (const Case& c :
       std::vector<Case>{{{"--op-timeout", "8s"}, "--tls-ca"},  // loading the system's certificates is slow
                         {{"--tls-ca", "/nowhere.pem"}, "'/nowhere.pem'"},
                         {{"--tls-cert", "half.pem"}, "--tls-cert and --tls-key must be given together"},
                         {{"--ttl", "1ms"}, "--ttl must be between"},
                         {{"--op-timeout", "1m"}, "--op-timeout must be between"},
                         {{"--prefix", std::string(512, 'p')}, "--prefix must have"}}) {
    std::vector<std::string> words{"acquire", "nightly", "--json", "--url", server.url()};
    words.insert(words.end(), c.given.begin(), c.given.end());
    const ToolResult result = run_tool(words);
    EXPECT_NE(result.exit, 0);
    for (const std::string& text : {result.err, result.out}) {
      EXPECT_NE(text.find(c.said), text.npos) << c.said << " is not in: " << text;
      EXPECT_EQ(text.find("Options::"), text.npos) << text;
    }
  }
}

TEST(Flags, AdviceNamesSafePasswordSources) {
  const RedisServer server({"requirepass s3cret"});
  const ToolResult result = run_tool({"show", "nightly"}, {.url = server.unix_url()});
  EXPECT_EQ(result.exit, 77);
  EXPECT_NE(result.err.find("Give the password with --password-file or REDLEASE_PASSWORD"), std::string::npos)
      << result.err;
}

}  // namespace
}  // namespace redlease
