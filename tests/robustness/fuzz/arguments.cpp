// Fuzzes the parsing of the tool's command line, without executing the command. Each line of the input is one argument.
// Each argument is also tried as a duration, a glob pattern, a URL and a text to display.
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <stdexcept>
#include <string>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/base/glob.hpp"
#include "cli/base/inherited.hpp"
#include "cli/base/shell_word.hpp"
#include "cli/base/text.hpp"
#include "cli/commands/command_line.hpp"
#include "cli/input/duration.hpp"
#include "cli/input/server_url.hpp"
#include "fuzz.hpp"
#include "redlease/detail/base/server_config.hpp"

using namespace redlease;
using namespace redlease::cli;
using fuzz::check;

namespace {

// Converts a duration to milliseconds independently of the tool's parser, so that the two results can be compared.
long double millis_in(const std::string& text) {
  long double sum = 0;
  for (const char* at = text.c_str(); *at != '\0';) {
    char* unit = nullptr;
    const long double count = std::strtold(at, &unit);
    const bool millis = std::string_view(unit).starts_with("ms");
    const long double size = millis         ? 1
                             : *unit == 's' ? 1e3L
                             : *unit == 'm' ? 6e4L
                             : *unit == 'h' ? 36e5L
                             : *unit == 'd' ? 864e5L
                                            : 0;
    sum += count * size;
    if (*unit == '\0') break;  // the duration "0" has no unit
    at = unit + (millis ? 2 : 1);
  }
  return sum;
}

void read_duration(const std::string& word) {
  const auto duration = parse_duration(word);
  if (!duration) return;
  check(parse_duration(std::to_string(duration->count()) + "ms") == duration,
        "a duration written in milliseconds must parse to the same value", word);
  const long double exact = millis_in(word), read = static_cast<long double>(duration->count());
  check(std::abs(exact - read) <= std::max(1e-4L, exact * 1e-15L), "a parsed duration must equal the sum of its parts",
        word);
}

void read_pattern(const std::string& pattern, const std::string& text) {
  check(glob_matches(glob_escaped(text), text), "an escaped text, used as a pattern, must match that text", text);
  check(glob_literal(glob_escaped(text)) == text, "glob_literal() must undo glob_escaped()", text);
  check(!glob_matches(pattern, text) || text.starts_with(glob_head(pattern)),
        "a text that matches a pattern must start with the pattern's literal prefix", text);
}

void read_url(const std::string& url) {
  Endpoint endpoint;
  try {
    endpoint = parse_endpoint(url);
  } catch (const std::invalid_argument&) {
    return;
  }
  const std::string open = without_password(url);
  const detail::ServerConfig without = detail::parse_server(open);
  check(!without.password.has_value() && without.display == endpoint.display,
        "without_password() must remove the password and keep the address", url);
  check(std::ranges::none_of(without.sentinels, [](const Endpoint& each) { return each.password.has_value(); }),
        "without_password() must remove the sentinels' passwords", url);
  const std::string closed = with_password(open, "a:b/c@d?e%");
  check(parse_endpoint(closed).password == "a:b/c@d?e%",
        "a password added by with_password() must be parsed back unchanged", closed);
  check(parse_endpoint(closed).user == endpoint.user, "removing and adding a password must not change the user",
        closed);
}

// Removes the quoting from one word, as a shell would.
std::string unquoted(std::string_view quoted) {
  std::string word;
  const bool escapes = quoted.starts_with("$'");
  if (escapes) quoted.remove_prefix(1);
  for (bool inside = false; !quoted.empty();) {
    const char c = quoted.front();
    quoted.remove_prefix(1);
    if (c == '\'') {
      inside = !inside;
    } else if (c == '\\' && escapes) {
      word += static_cast<char>(std::stoi(std::string(quoted.substr(0, 3)), nullptr, 8));
      quoted.remove_prefix(3);
    } else if (c == '\\' && !inside) {
      word += quoted.front();
      quoted.remove_prefix(1);
    } else {
      word += c;
    }
  }
  return word;
}

void show(const std::string& word) {
  const std::string shown = printable(word);
  check(printable(shown) == shown, "printable() must not change its own output", word);
  check(columns_of(fitted(shown, 10)) <= 10, "fitted() must not exceed the given width", word);
  check(unquoted(shell_word(word)) == word, "unquoting the result of shell_word() must give the original word",
        shell_word(word));
}

void read_all(std::vector<std::string>& words) {
  static char name[] = "redlease";
  static char* only_name[] = {name, nullptr};
  static const Inherited inherited(1, only_name);
  std::vector<char*> arguments{name};
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  CLI::App app("", "redlease");
  Context context(app, inherited);
  try {
    read_command_line(app, context, static_cast<int>(words.size() + 1), arguments.data());
    check(static_cast<bool>(context.action), "an accepted command line must select an action");
  } catch (const Failure& failure) {
    check(failure.exit == number(Exit::usage) && *failure.what() != '\0',
          "a rejected command line must give the usage exit code and a message");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const unsigned char* data, std::size_t size) {
  std::vector<std::string> words;
  for (std::string_view lines = fuzz::text_of(data, size); !lines.empty() && words.size() < 20;) {
    const std::string_view line = fuzz::take_line(lines);
    // A program's argument cannot contain a null byte, so the line is cut there.
    words.emplace_back(line.substr(0, line.find('\0')));
  }
  for (const std::string& word : words) {
    read_duration(word);
    read_pattern(words.front(), word);
    read_url(word);
    show(word);
  }
  read_all(words);
  return 0;
}
