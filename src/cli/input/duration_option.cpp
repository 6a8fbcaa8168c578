#include "cli/input/duration_option.hpp"

#include <fmt/format.h>

#include "cli/input/duration.hpp"

namespace redlease::cli {
namespace {

template <class Into>
CLI::Option* add(CLI::App& app, const std::string& names, Into& into, const std::string& help, std::string_view word) {
  const auto read = [&into, names, word](const CLI::results_t& given) {
    const std::string& text = given.front();
    if (!word.empty() && text == word) {
      into = forever;
      return true;
    }
    const auto duration = parse_duration(text);
    if (!duration) {
      throw CLI::ValidationError(names, fmt::format("'{}' is not a duration: write 250ms, 10s, 5m, 1h30m{}{}", text,
                                                    word.empty() ? "" : " or ", word));
    }
    into = *duration;
    return true;
  };
  return app.add_option(names, read, help)->type_name(word.empty() ? "DURATION" : "DURATION|" + std::string(word));
}

}  // namespace

CLI::Option* add_duration(CLI::App& app, const std::string& names, Millis& into, const std::string& help,
                          std::string_view word) {
  return add(app, names, into, help, word);
}

CLI::Option* add_duration(CLI::App& app, const std::string& names, std::chrono::duration<double, std::milli>& into,
                          const std::string& help, std::string_view word) {
  return add(app, names, into, help, word);
}

CLI::Option* add_duration(CLI::App& app, const std::string& names, std::optional<Millis>& into,
                          const std::string& help) {
  return add(app, names, into, help, {});
}

}  // namespace redlease::cli
