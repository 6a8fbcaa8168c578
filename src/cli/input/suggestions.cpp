#include "cli/input/suggestions.hpp"

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <filesystem>

#include "cli/base/shell_word.hpp"
#include "cli/input/cli11.hpp"
#include "cli/input/input_file.hpp"
#include "cli/input/server_url.hpp"

namespace redlease::cli {

std::string command_line(const Context& context, const std::vector<std::string>& words, const std::string& key,
                         Login login) {
  const Settings& given = context.settings();
  std::string line = "redlease";
  const auto append_option = [&](std::string_view option, std::string_view value) {
    line += fmt::format(" {}{}{}", option, value.starts_with('-') ? '=' : ' ', shell_word(value));
  };
  // An option with an empty or default value is normally left out. But if its environment variable is set, the option
  // must be spelled out, or the variable would take effect instead.
  const auto is_exported = [](const char* variable) { return !from_environment(variable).empty(); };
  const auto append_file = [&](std::string_view option, const std::string& file, const char* variable) {
    if (!file.empty()) {
      append_option(option, std::filesystem::absolute(file).string());
    } else if (is_exported(variable)) {
      append_option(option, "");
    }
  };
  // server() throws if the URL is invalid. Such a URL must not be printed, as its password cannot be reliably removed.
  (void)context.server();
  const std::string url = context.url_from_environment().value_or(given.url);
  // A quorum works although some of its servers refuse the login. So that confirms only a user whom all servers share.
  const bool trusts_user = login == Login::confirmed && has_one_user(url);
  append_option("--url", trusts_user ? without_password(url) : without_possible_password(url));
  const bool typed_password = has_password(given.url) && !context.url_from_environment();
  const bool can_name_file =
      given.password_file.empty() || (looks_like_path(given.password_file) && can_be_read_again(given.password_file));
  if (typed_password || !can_name_file) {
    append_option("--password-file", "/dev/tty");  // makes the suggested command prompt for the password
  } else {
    append_file("--password-file", given.password_file, "REDLEASE_PASSWORD_FILE");
  }
  if (context.on_quorum() && (given.quarantine != ClientOptions{}.quarantine || is_exported("REDLEASE_QUARANTINE"))) {
    append_option("--quarantine", fmt::format("{}ms", given.quarantine.count()));
  }
  if (given.fence_retention != ClientOptions{}.fence_retention || is_exported("REDLEASE_FENCE_RETENTION")) {
    append_option("--fence-retention", fmt::format("{}ms", given.fence_retention.count()));
  }
  if (given.acks != 0 || is_exported("REDLEASE_ACKS")) append_option("--acks", std::to_string(given.acks));
  if (!given.prefix.empty() || is_exported("REDLEASE_PREFIX")) append_option("--prefix", given.prefix);
  if (given.op_timeout) append_option("--op-timeout", fmt::format("{}ms", given.op_timeout->count()));
  append_file("--tls-ca", given.tls.ca_file, "REDLEASE_TLS_CA");
  append_file("--tls-cert", given.tls.cert_file, "REDLEASE_TLS_CERT");
  append_file("--tls-key", given.tls.key_file, "REDLEASE_TLS_KEY");
  if (!given.tls.server_name.empty() || is_exported("REDLEASE_TLS_NAME"))
    append_option("--tls-name", given.tls.server_name);
  if (given.tls_any_name) {
    line += " --tls-any-name";
  } else if (is_exported("REDLEASE_TLS_ANY_NAME")) {
    line += " --tls-any-name=false";
  }
  for (const std::string& word : words) line += " " + shell_word(word);
  if (!key.empty()) line += (key.starts_with('-') ? " -- " : " ") + shell_word(key);
  return line;
}

std::string break_line(const Context& context, const std::string& key, std::optional<FencingToken> fence, Login login) {
  if (!fence) return command_line(context, {"break", "--yes"}, key, login);
  return command_line(context, {"break", "--fence", std::to_string(to_integer(*fence)), "--yes"}, key, login);
}

std::vector<std::string> given_words(const CLI::App& command) {
  std::vector<std::string> words{command.get_name()};
  for (const CLI::Option* option : own_options(command)) {
    const bool is_flag = option->get_items_expected_max() == 0;
    for (const std::string& value : option->results()) {
      const std::string shown = value.contains("://") ? without_possible_password(value) : value;
      if (is_flag) {
        words.push_back(option->get_name());
      } else if (option->get_positional()) {
        words.push_back(shown);
      } else if (shown.starts_with('-')) {
        words.push_back(option->get_name() + "=" + shown);  // as a word of its own, it might be taken for an option
      } else {
        words.insert(words.end(), {option->get_name(), shown});
      }
    }
  }
  return words;
}

std::string server_shell(const Context& context, const Endpoint& server) {
  if (server.kind == Endpoint::Kind::unix_socket) return "redis-cli -s " + shell_word(server.path);
  std::string line = fmt::format("redis-cli -h {} -p {}", shell_word(server.host), server.port);
  if (server.kind != Endpoint::Kind::tls) return line;
  line += " --tls";
  const Settings& given = context.settings();
  const auto append_file = [&](std::string_view option, const std::string& file) {
    if (!file.empty()) line += fmt::format(" {} {}", option, shell_word(std::filesystem::absolute(file).string()));
  };
  append_file("--cacert", given.tls.ca_file);
  append_file("--cert", given.tls.cert_file);
  append_file("--key", given.tls.key_file);
  if (!given.tls.server_name.empty()) line += " --sni " + shell_word(given.tls.server_name);
  return line;
}

}  // namespace redlease::cli
