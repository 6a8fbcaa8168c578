// Tests input as editors and env files save it: with CRLF, a byte order mark, quotes, or in another encoding.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <stdexcept>

#include "framework/contains.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

class SavedInput : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  ToolResult tool(const Words& words, const std::map<std::string, std::string>& env = {}) const {
    return run_tool(words, {.url = server_.unix_url(), .env = env});
  }
  std::string file_with(const std::string& content) const {
    std::ofstream(server_.dir() + "/input", std::ios::binary) << content;
    return server_.dir() + "/input";
  }
  static void expect_refused(const ToolResult& result, int exit, const std::string& cause) {
    EXPECT_EQ(result.exit, exit) << result.err;
    EXPECT_TRUE(contains(result.err, cause)) << result.err;
  }

  const std::string bom_{"\xef\xbb\xbf"};
  const std::vector<std::pair<std::string, std::string>> names_and_causes_{{"job\r", "carriage return"},
                                                                           {"job ", "ends with white space"},
                                                                           {bom_ + "job", "byte order mark"},
                                                                           {"\"job\"", "in quotes"},
                                                                           {"'job'", "in quotes"}};
  RedisServer server_;
  RawClient raw_{server_.unix_url()};
};

TEST_F(SavedInput, NameWithStrayCharactersIsRefused) {
  for (const auto& [name, cause] : names_and_causes_) {
    expect_refused(tool({"wait", name}), 64, cause);
    expect_refused(tool({"acquire", "job"}, {{"REDLEASE_PREFIX", name}}), 64, cause);
  }
  const std::string name = "job\r";
  for (const Words& words :
       {Words{"run", name, "--", "true"}, Words{"run", "a", "--also", name, "--", "true"}, Words{"acquire", name},
        Words{"acquire", "a", "--prefix", name}, Words{"renew", name, "--token", "t"}, Words{"reset", name, "--yes"},
        Words{"ls", name}, Words{"watch", name, "--for", "1s"}, Words{"trace", "a", name, "--for", "1s"},
        Words{"trace", "a", "--pattern", name, "--for", "1s"}, Words{"doctor", "--scratch-key", name}})
    expect_refused(tool(words), 64, "carriage return");
  EXPECT_TRUE(raw_.keys().empty());
  for (const std::string usual : {"night ly", "it's", "\"a\":b", "'"}) EXPECT_EQ(tool({"acquire", usual}).exit, 0);
}

TEST_F(SavedInput, PrefixWithACommentIsRefusedButNotSuchAName) {
  const std::string commented = "billing:   # for billing";
  for (const Words& words : {Words{"acquire", "job"}, Words{"ls"}, Words{"doctor"}})
    expect_refused(tool(words, {{"REDLEASE_PREFIX", commented}}), 64, "contains a comment");
  // This is what systemd makes of REDLEASE_PREFIX="billing:" # for billing.
  expect_refused(tool({"acquire", "job"}, {{"REDLEASE_PREFIX", "billing:# for billing"}}), 64, "contains a comment");
  EXPECT_THROW(Client(server_.unix_url(), {.key_prefix = commented}), std::invalid_argument);
  EXPECT_TRUE(raw_.keys().empty());
  EXPECT_EQ(tool({"acquire", "order #5"}).exit, 0);
}

TEST_F(SavedInput, LeaseWithSuchANameCanBeShownReleasedAndBroken) {
  const Client client(server_.unix_url());
  for (const auto& [name, cause] : names_and_causes_) {
    const Lease first = client.try_acquire<Lease>(name, {.ttl = 10min}).lease().value();
    const ToolResult shown = tool({"show", name});
    EXPECT_TRUE(contains(shown.out, "state     held")) << shown.out;
    EXPECT_TRUE(contains(shown.err, cause)) << shown.err;
    EXPECT_EQ(tool({"release", name, "--token", first.token().str()}).exit, 0);
    const Lease second = client.try_acquire<Lease>(name + "x", {.ttl = 10min}).lease().value();
    expect_refused(tool({"break", "x", "--prefix", name, "--yes"}), 64, "make the prefix part of its name");
    EXPECT_EQ(tool({"break", name + "x", "--yes"}).exit, 0);
    EXPECT_FALSE(raw_.exists(name) || raw_.exists(name + "x"));
  }
}

TEST_F(SavedInput, PasswordFileMayHaveAByteOrderMarkButNotUtf16) {
  raw_.config_set("requirepass", "abc");
  EXPECT_EQ(tool({"show", "job", "--password-file", file_with(bom_ + "abc\r\n")}).exit, 0);
  const std::string little_endian("a\0b\0c\0\r\0\n\0", 10);
  for (const std::string& content : {"\xff\xfe" + little_endian, little_endian, std::string("\xfe\xff\0a\0b\0c", 8)})
    expect_refused(tool({"show", "job", "--password-file", file_with(content)}), 64, "UTF-16");
}

TEST_F(SavedInput, RefusedPasswordWithStrayCharactersIsExplainedAndNoOtherIsTried) {
  raw_.config_set("requirepass", "job");
  for (const auto& [password, cause] : names_and_causes_)
    expect_refused(tool({"show", "a"}, {{"REDLEASE_PASSWORD", password}}), 77, cause);
  expect_refused(tool({"show", "a", "--password-file", file_with("job \n")}), 77, "ends with white space");
  EXPECT_FALSE(contains(tool({"show", "a"}, {{"REDLEASE_PASSWORD", "wrong"}}).err, "The password"));

  raw_.config_set("requirepass", "\"job\"");
  EXPECT_EQ(tool({"show", "a"}, {{"REDLEASE_PASSWORD", "\"job\""}}).exit, 0);
}

TEST_F(SavedInput, RefusedUserMayBeOneTooMany) {
  raw_.config_set("requirepass", "abc");
  expect_refused(run_tool({"show", "a"}, {.url = "unix://h:abc@" + server_.socket_path()}), 77, "needs no user name");
  EXPECT_EQ(run_tool({"show", "a"}, {.url = "unix://:abc@" + server_.socket_path() + "?"}).exit, 0);
}

TEST_F(SavedInput, UrlWithQuotesOrAByteOrderMarkIsExplained) {
  expect_refused(run_tool({"show", "a"}, {.url = "\"redis://127.0.0.1:1\""}), 64, "in quotes");
  expect_refused(run_tool({"show", "a"}, {.url = "'quorum:redis://a,redis://b,redis://c'"}), 64, "in quotes");
  expect_refused(run_tool({"show", "a"}, {.url = bom_ + "redis://127.0.0.1:1"}), 64, "byte order mark");
}

TEST_F(SavedInput, TlsFileThatIsNotPemTextIsExplained) {
  const ToolSetup setup{.url = "rediss://127.0.0.1:1"};
  const std::string der("\x30\x82\x01\x0a\x02\x82\x01\x01", 8), utf16("\xff\xfe-\0-\0-\0", 8);
  expect_refused(run_tool({"show", "a", "--tls-ca", file_with(der)}, setup), 69, "binary (DER");
  expect_refused(run_tool({"show", "a", "--tls-ca", file_with(utf16)}, setup), 69, "UTF-16");
  const std::string file = file_with(der);
  expect_refused(run_tool({"show", "a", "--tls-cert", file, "--tls-key", file}, setup), 69, "binary (DER");
  std::filesystem::resize_file(file, std::uintmax_t{4} << 30);  // a hole, which takes no space
  expect_refused(run_tool({"show", "a", "--tls-ca", file}, setup), 69, "larger than 16 MiB");
}

}  // namespace
}  // namespace redlease
