// Command lines that the tool suggests. They must reach the same server and keys from any shell. Others may read them,
// so they hold no password.
#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <cstdlib>
#include <filesystem>

#include "cli/input/context.hpp"
#include "cli/input/input_file.hpp"
#include "cli/input/server_url.hpp"
#include "cli/terminal/shell_word.hpp"

namespace redlease::cli {

std::string Context::command_line(const std::vector<std::string>& words, const std::string& key) const {
  std::string line = "redlease";
  const auto say = [&](std::string_view option, std::string_view value) {
    line += fmt::format(" {}{}{}", option, value.starts_with('-') ? '=' : ' ', shell_word(value));
  };
  // An option that was given as nothing may hide a variable of the environment.
  const auto hides = [](const char* variable) {
    const char* value = std::getenv(variable);
    return value != nullptr && *value != '\0';
  };
  const auto say_file = [&](std::string_view option, const std::string& file, const char* variable) {
    if (!file.empty()) {
      say(option, std::filesystem::absolute(file).string());
    } else if (hides(variable)) {
      say(option, "");
    }
  };
  (void)server();  // throws for an invalid URL, since nobody can tell where its password ends
  say("--url", without_password(url_));
  const bool typed_password = has_password(url_) && !url_from_environment();
  if (typed_password || (!password_file_.empty() && !can_be_read_again(password_file_))) {
    say("--password-file", "/dev/tty");  // asks for the password
  } else {
    say_file("--password-file", password_file_, "REDLEASE_PASSWORD_FILE");
  }
  if (on_quorum() && (quarantine_ != ClientOptions{}.quarantine || hides("REDLEASE_QUARANTINE"))) {
    say("--quarantine", fmt::format("{}ms", quarantine_.count()));
  }
  if (fence_retention_ != ClientOptions{}.fence_retention || hides("REDLEASE_FENCE_RETENTION")) {
    say("--fence-retention", fmt::format("{}ms", fence_retention_.count()));
  }
  if (acks_ != 0 || hides("REDLEASE_ACKS")) say("--acks", std::to_string(acks_));
  if (on_disk_ || hides("REDLEASE_ON_DISK")) line += on_disk_ ? " --on-disk" : " --on-disk=false";
  if (!prefix_.empty() || hides("REDLEASE_PREFIX")) say("--prefix", prefix_);
  if (op_timeout_) say("--op-timeout", fmt::format("{}ms", op_timeout_->count()));
  say_file("--tls-ca", tls_.ca_file, "REDLEASE_TLS_CA");
  say_file("--tls-cert", tls_.cert_file, "REDLEASE_TLS_CERT");
  say_file("--tls-key", tls_.key_file, "REDLEASE_TLS_KEY");
  if (!tls_.server_name.empty() || hides("REDLEASE_TLS_NAME")) say("--tls-name", tls_.server_name);
  if (tls_any_name_) {
    line += " --tls-any-name";
  } else if (hides("REDLEASE_TLS_ANY_NAME")) {
    line += " --tls-any-name=false";
  }
  for (const std::string& word : words) line += " " + shell_word(word);
  if (!key.empty()) line += (key.starts_with('-') ? " -- " : " ") + shell_word(key);
  return line;
}

std::vector<std::string> given_words(const CLI::App& command) {
  std::vector<std::string> words{command.get_name()};
  for (const CLI::Option* option : command.get_options()) {
    const bool is_flag = option->get_items_expected_max() == 0;
    for (const std::string& value : option->results()) {
      if (!option->get_positional()) words.push_back(option->get_name());
      if (!is_flag) words.push_back(value.find("://") == value.npos ? value : without_password(value));
    }
  }
  return words;
}

std::string Context::user() const {
  const std::string user = parse_endpoint(server_urls(url_).front()).user;
  return user.empty() ? "default" : user;
}

std::string Context::server_shell(const Endpoint& server) const {
  if (server.kind == Endpoint::Kind::unix_socket) return "redis-cli -s " + shell_word(server.path);
  std::string line = fmt::format("redis-cli -h {} -p {}", shell_word(server.host), server.port);
  if (server.kind != Endpoint::Kind::tls) return line;
  line += " --tls";
  const auto say_file = [&](std::string_view option, const std::string& file) {
    if (!file.empty()) line += fmt::format(" {} {}", option, shell_word(std::filesystem::absolute(file).string()));
  };
  say_file("--cacert", tls_.ca_file);
  say_file("--cert", tls_.cert_file);
  say_file("--key", tls_.key_file);
  if (!tls_.server_name.empty()) line += " --sni " + shell_word(tls_.server_name);
  return line;
}

}  // namespace redlease::cli
