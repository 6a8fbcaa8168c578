// Tests that neither the library nor the tool shows a key or a certificate whose text was given in place of its path.
#include <gtest/gtest.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <format>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <vector>

#include "framework/contains.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/detail/base/printable.hpp"
#include "redlease/redlease.hpp"

namespace redlease::tls_text_test {

using Words = std::vector<std::string>;

std::string replaced(const std::string& text, char old, const std::string& by) {
  std::string out;
  for (const char c : text) out += c == old ? by : std::string(1, c);
  return out;
}

std::string converted(int (*convert)(unsigned char*, const unsigned char*, int), const std::string& text) {
  const std::vector<unsigned char> in(text.begin(), text.end());
  std::vector<unsigned char> out((2 * in.size()) + 4);
  const int size = convert(out.data(), in.data(), static_cast<int>(in.size()));
  return {out.begin(), out.begin() + size};
}

// Returns the content of a PEM file in the forms that shells, env files and stores of secrets give it.
std::map<std::string, std::string> forms_of(const std::string& file) {
  const std::string pem = (std::ostringstream() << std::ifstream(file).rdbuf()).str();
  const std::size_t begin = pem.find('\n') + 1;
  const std::string lines = pem.substr(begin, pem.find("-----END") - begin);
  const std::string base64 = replaced(lines, '\n', "");
  const std::string der = converted(::EVP_DecodeBlock, base64);
  std::string hexadecimal;
  for (const char byte : der) hexadecimal += std::format("{:02x}", static_cast<unsigned char>(byte));
  return {{"PEM", pem},
          {"escaped line ends", replaced(pem, '\n', "\\n")},
          {"spaces for line ends", replaced(pem, '\n', " ")},
          {"no line ends", replaced(pem, '\n', "")},
          {"CRLF", replaced(pem, '\n', "\r\n")},
          {"in quotes", '"' + pem + '"'},
          {"leading text", "Bag Attributes\n    friendlyName: client\n" + pem},
          {"behind a folder", "/etc/" + replaced(pem, '\n', " ")},
          {"lines of base64", lines},
          {"base64", base64},
          {"base64 of PEM", converted(::EVP_EncodeBlock, pem)},
          {"base64 of PEM in UTF-16", converted(::EVP_EncodeBlock, "\xff\xfe" + pem)},
          {"hexadecimal", hexadecimal},
          {"DER", der},
          {"DER, as a shell passes it", replaced(der, '\0', "")},
          {"DER, as a C string", der.substr(0, der.find('\0'))}};
}

// Expects a message that asks for a path, and has no eight bytes in a row from the text, even in an escaped form.
void expect_hidden(const std::string& message, const std::string& text) {
  EXPECT_TRUE(contains(message, "must be the path of a file")) << message;
  const std::size_t size = std::min<std::size_t>(8, text.size());
  for (std::size_t i = 0; i + size <= text.size(); ++i) {
    const std::string part = text.substr(i, size);
    ASSERT_FALSE(message.contains(part) || message.contains(detail::printable(part))) << message;
  }
}

class TlsText : public ::testing::Test {
 protected:
  struct File {
    std::string TlsOptions::* member;
    std::string option;
    std::string variable;
    std::string path;
  };

  // Runs the tool with proper paths in all variables, except that of `file`.
  std::string refusal(const Words& words, const File& file, const std::string& value) const {
    ToolSetup setup{.url = server_.url()};
    for (const File& each : files_) setup.env[each.variable] = &each == &file ? value : each.path;
    const ToolResult result = run_tool(words, setup);
    EXPECT_EQ(result.exit, 64);
    EXPECT_TRUE(contains(result.err, file.option)) << result.err;
    return result.out + result.err;
  }

  const TempDir dir_;
  const testing_support::TlsRedisServer server_;
  const TestCertificate client_{dir_.path() + "/client", {.name = "client", .san = ""}};
  const std::array<File, 3> files_{
      {{&TlsOptions::ca_file, "--tls-ca", "REDLEASE_TLS_CA", server_.options().tls.ca_file},
       {&TlsOptions::cert_file, "--tls-cert", "REDLEASE_TLS_CERT", client_.cert_file},
       {&TlsOptions::key_file, "--tls-key", "REDLEASE_TLS_KEY", client_.key_file}}};
};

TEST_F(TlsText, ErrorsAndEventsOfTheLibraryShowNothingOfIt) {
  for (const File& file : files_) {
    for (const auto& [form, text] : forms_of(file.path)) {
      SCOPED_TRACE(file.option + ", " + form);
      std::mutex mutex;
      std::string log;
      const auto write = [&](Logger::Level, std::string_view line) {
        const std::scoped_lock lock(mutex);
        log += line;
      };
      {
        ClientOptions options{.observer = std::make_shared<Logger>(write)};
        for (const File& each : files_) options.tls.*each.member = &each == &file ? text : each.path;
        const Client client(server_.url(), options);
        const auto result = client.try_acquire("job", {.op_timeout = Millis(10'000)});
        const Error& error = result.error();
        EXPECT_EQ(error.code, Errc::tls_failed);
        expect_hidden(error.detail, text);
      }
      const std::scoped_lock lock(mutex);
      expect_hidden(log, text);
    }
  }
}

TEST_F(TlsText, ToolShowsNothingOfIt) {
  for (const File& file : files_) {
    for (const auto& [form, text] : forms_of(file.path)) {
      if (text.contains('\0')) continue;  // No program can be given that.
      SCOPED_TRACE(file.option + ", " + form);
      // Without its "--", `run` would suggest a command line that has all options.
      for (const Words& words : {Words{"doctor", "--json"}, Words{"run", "job", "true"}})
        expect_hidden(refusal(words, file, text), text);
      expect_hidden(refusal({"acquire", "job", file.option, text}, file, file.path), text);
    }
  }
}

TEST_F(TlsText, ToolShowsNothingOfATextThatTheShellHasSplitIntoWords) {
  const File& key = files_.back();
  const auto forms = forms_of(key.path);
  for (const char* form : {"PEM", "leading text", "lines of base64"}) {
    for (Words words : {Words{}, Words{"doctor"}, Words{"run", "job"}}) {
      SCOPED_TRACE(form);
      words.push_back(key.option);
      std::istringstream text(forms.at(form));
      words.insert(words.end(), std::istream_iterator<std::string>(text), {});
      expect_hidden(refusal(words, key, key.path), forms.at(form));
    }
  }
}

TEST_F(TlsText, KeyInPlaceOfTheServersNameIsNotShown) {
  const std::string text = forms_of(files_.back().path).at("PEM");
  const ToolResult result =
      run_tool({"run", "job", "true"}, {.url = server_.url(), .env = {{"REDLEASE_TLS_NAME", text}}});
  EXPECT_EQ(result.exit, 64);
  EXPECT_FALSE(result.err.contains("PRIVATE KEY")) << result.err;
  EXPECT_TRUE(validate(ClientOptions{.tls = {.server_name = text}}));
}

TEST_F(TlsText, PathsAreStillUsedAndNamed) {
  const std::string odd = dir_.path() + "/-----BEGIN\n" + std::string(100, 'M');
  std::filesystem::copy_file(files_.front().path, odd);
  const ToolResult used = run_tool({"show", "job", "--tls-ca", odd, "--op-timeout", "10s"}, {.url = server_.url()});
  EXPECT_EQ(used.exit, 0) << used.err;

  for (const std::string& missing : Words{"no/such.pem", "such.pem\r", dir_.path() + "/no/" + std::string(100, 'M')}) {
    const Client client(server_.url(), {.call_timeout = Millis(10'000), .tls = {.ca_file = missing}});
    EXPECT_TRUE(contains(client.ping().error().detail, "the CA file '" + missing + "'"));
  }
}

}  // namespace redlease::tls_text_test
