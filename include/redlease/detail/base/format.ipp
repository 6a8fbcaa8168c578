// The lines that streams, fmt and std::format print for the library's classes.
#include "redlease/format.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/printable.hpp"
#include "redlease/error.hpp"
#include "redlease/lease_info.hpp"

namespace redlease::inline v0::detail {
namespace {

// Returns a process and its label in quotes, or nothing if the process is unknown.
std::string quoted_holder(std::string_view process, std::string_view label = {}) {
  if (process.empty()) return {};
  return in_quotes(label.empty() ? std::string(process) : fmt::format("{} {}", process, label));
}

// Names only one of the holders, since there may be a million.
std::string holders_text(const std::string& quoted_first, std::size_t count) {
  if (count <= 1) return quoted_first.empty() ? "another" : quoted_first;
  return quoted_first.empty() ? fmt::format("{} holders", count)
                              : fmt::format("{} and {} more", quoted_first, count - 1);
}

std::string held_text(std::string_view holders, bool is_released, std::optional<Millis> remaining) {
  const std::string end = remaining ? fmt::format("for another {} ms", remaining->count()) : "without an expiry";
  return is_released ? fmt::format("released by {}, but busy {}", holders, end)
                     : fmt::format("held by {} {}", holders, end);
}

constexpr std::string_view maybe_data_text = "data, or another library's lock without an expiry";

std::string state_text(const LeaseInfo& info) {
  if (info.may_be_data) return std::string(maybe_data_text);
  if (info.foreign) return held_text("another library", false, info.remaining);
  if (!info.held) {
    const std::string last = info.last_holder ? quoted_holder(info.last_holder->holder, info.last_holder->label) : "";
    return last.empty() ? "free" : "free, last held by " + last;
  }
  const std::string first = info.holders.empty() ? "" : quoted_holder(info.holders[0].holder, info.holders[0].label);
  return held_text(holders_text(first, info.holders.size()), info.released, info.remaining);
}

}  // namespace

std::string description_of(const Busy& busy) {
  if (busy.may_be_data) return std::string(maybe_data_text);
  return held_text(holders_text(quoted_holder(busy.holder), busy.shares), busy.released, busy.remaining);
}

std::string description_of(const Error& error) {
  if (!error.detail.empty()) return printable(error.detail);
  return error.code ? printable(error.code.message()) : "no error";
}

std::string description_of(const LeaseInfo& info) {
  std::string text = state_text(info);
  if (info.fence != FencingToken{}) text += fmt::format(", fence {}", to_integer(info.fence));
  if (info.waiters > 0) text += fmt::format(", {} waiting", info.waiters);
  return text;
}

std::string description_of(const LeaseKey& key) { return printable(key.str()); }

}  // namespace redlease::inline v0::detail
