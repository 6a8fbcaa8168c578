#include "cli/base/participant.hpp"

#include <fmt/format.h>

#include "cli/base/text.hpp"

namespace redlease::cli {

std::string participant(std::string_view host_and_pid, std::string_view label) {
  return label.empty() ? printable(host_and_pid) : fmt::format("{} ({})", printable(host_and_pid), printable(label));
}

std::string participant(std::string_view text) {
  const auto space = text.find(' ');  // host names have no spaces, so the first space ends "host:pid"
  const std::string_view first = text.substr(0, space);
  const bool has_label = space != text.npos && first.contains(':');
  return has_label ? participant(first, text.substr(space + 1)) : printable(text);
}

}  // namespace redlease::cli
