#include "cli/input/usage_error.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/input/cli11.hpp"
#include "cli/input/suggestions.hpp"

namespace redlease::cli {
namespace {

// Parse errors quote the wrong value, as in "'VALUE' is not a duration". If that value may contain a password, this
// replaces it by "…".
std::string without_value(const std::string& message) {
  const auto open = message.find('\''), close = message.rfind('\'');
  if (open == close) return without_secret(message);
  return message.substr(0, open + 1) + without_secret(message.substr(open + 1, close - open - 1)) +
         message.substr(close);
}

// Strips the value from an option, since it may be a secret. "--password=secret" becomes "--password", and "-psecret"
// becomes "-p".
std::string option_name(const std::string& word) {
  return word.substr(0, word.starts_with("--") ? word.find_first_of("=: ") : 2);
}

// If `option` is one of redis-cli's, returns a line that says what to use instead. Otherwise returns an empty text.
std::string_view redis_cli_advice(std::string_view option) {
  if (option == "-h" || option == "-p" || option == "-u" || option == "--host" || option == "--port")
    return "\nName the server with --url redis://HOST:PORT, or set REDLEASE_URL.";
  if (option == "-a" || option == "--pass")
    return "\nGive the password with --password-file, or set REDLEASE_PASSWORD.";
  if (option == "-n") return "\nName the database with --url redis://HOST:PORT/NUMBER.";
  if (option == "-s") return "\nName the socket with --url unix:///PATH.";
  if (option == "--user") return "\nName the user with --url redis://USER@HOST:PORT.";
  if (option == "--tls") return "\nTurn on TLS with --url rediss://HOST:PORT.";
  return "";
}

// The name of the command on the command line, or an empty text if there is none.
std::string chosen_command(const CLI::App& app) {
  const auto given = app.get_subcommands();
  return given.empty() ? "" : given.front()->get_name();
}

std::string with_help(std::string_view text, const std::string& command) {
  return fmt::format("{}\nTry 'redlease {}--help'.", text, command.empty() ? "" : command + " ");
}

// Rewords errors of CLI11 such as "--ttl: 1 required DURATION missing" and "--ttl: At Most 1 required but received 2".
std::string parse_error_text(const std::string& command, const CLI::ParseError& error) {
  const std::string message = error.what();
  if (command.empty() && error.get_name() == "RequiredError") return "no command given";
  if (error.get_name() == "ArgumentMismatch") {
    const std::string option = message.substr(0, message.find(':'));
    if (message.ends_with(" missing")) return option + " needs a value";
    if (message.contains("At Most") || message.contains("At most")) return option + " is given more than once";
  }
  constexpr std::string_view not_converted = "Could not convert: ";
  if (message.starts_with(not_converted)) {
    // The rest of the message is "--option = VALUE".
    const auto value = message.find("= ") + 2;
    const std::string option = message.substr(not_converted.size(), value - not_converted.size());
    return "invalid value: " + option + without_secret(message.substr(value));
  }
  return without_value(message);
}

std::string what_is_wrong(const CLI::App& app, const std::string& command, const CLI::ParseError& error) {
  std::vector<std::string> left = unused_words(app);
  if (auto mistake = text_in_place_of_tls_file(app, left)) return *std::move(mistake);
  const auto is_option = [](const std::string& word) { return word.size() > 1 && word[0] == '-'; };
  const auto option = std::ranges::find_if(left, is_option);
  const auto word = std::ranges::find_if_not(left, is_option);
  if (command.empty() && word < option) return unknown_command(app, *word);
  if (option != left.end()) {
    const std::string name = option_name(*option);
    const std::string place = command.empty() ? "" : " for redlease " + command;
    return fmt::format("unknown option {}{}{}", name, place, redis_cli_advice(name));
  }
  if (left.empty()) return parse_error_text(command, error);
  std::ranges::transform(left, left.begin(), without_secret);
  return fmt::format("unexpected argument '{}' for redlease {}", fmt::join(left, " "), command);
}

}  // namespace

std::string unknown_command(const CLI::App& app, const std::string& word) {
  std::vector<std::string> known;
  for (const CLI::App* each : app.get_subcommands({})) known.push_back(each->get_name());
  return fmt::format("unknown command '{}'; the commands are {}", without_secret(word), fmt::join(known, ", "));
}

std::string usage_error(const CLI::App& app, const CLI::ParseError& error) {
  const std::string command = chosen_command(app);
  return with_help(what_is_wrong(app, command, error), command);
}

std::string unmarked_command(const CLI::App& app, const Context& context) {
  if (const auto mistake = text_in_place_of_tls_file(app, context.command)) return with_help(*mistake, "run");
  // If a "--" follows, the word may be the second half of a label, and a suggested line would run it as a program.
  if (std::ranges::count(context.command, "--") > 0) {
    return with_help(fmt::format("unexpected argument '{}' before --. Quote a value that has spaces, and put the whole "
                                 "command after the first --",
                                 without_secret(context.command.front())),
                     "run");
  }
  std::vector<std::string> words = given_words(*app.get_subcommand("run"));
  words.emplace_back("--");
  words.insert(words.end(), context.command.begin(), context.command.end());
  bool is_password = false;
  bool is_redis_cli = false;
  for (std::string& word : words) {
    word = is_password ? "…" : without_secret(word);
    is_redis_cli = is_redis_cli || word.ends_with("redis-cli") || word.ends_with("valkey-cli");
    is_password = word == "--password" || word == "--pass" || (is_redis_cli && word == "-a");
  }
  return with_help("put -- before the command: " + command_line(context, words, {}, Login::unconfirmed), "run");
}

void reject_misplaced_url(const CLI::App& app) {
  for (const CLI::Option* option : app.get_options()) {
    const std::string name = option->get_name();
    if (name == "--url" || name == "--node" || std::ranges::none_of(option->results(), is_url_with_password)) continue;
    throw Failure(
        Exit::usage, "usage",
        fmt::format("{}: this is a server's URL with a login. Name the server with --url, or set REDLEASE_URL", name));
  }
  for (const CLI::App* command : app.get_subcommands()) reject_misplaced_url(*command);
}

std::string option_as_value(const std::string& option, const std::string& value) {
  return fmt::format(
      "{0} needs a value, but the option {1} follows it; nothing was done. Is a variable empty? If that is the value, "
      "write {0}=VALUE",
      option, option_name(value));
}

std::string help_used_as_host(const CLI::App& app) {
  const std::string text =
      fmt::format("-h does not name a host, as it does in redis-cli; nothing was done{}", redis_cli_advice("-h"));
  return with_help(text, chosen_command(app));
}

std::string command_not_run(const std::string& option) {
  return with_help(
      fmt::format("the command was not run because of {}: remove that option, or put it after the command", option),
      "run");
}

}  // namespace redlease::cli
