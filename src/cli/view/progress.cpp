#include "cli/view/progress.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "cli/base/flags.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/sleep.hpp"
#include "cli/leases/holders.hpp"

namespace redlease::cli {

using namespace std::chrono_literals;

namespace {

// Returns the error's message without its `inspect "key": ` prefix, to save space on the status line.
std::string cause(const Error& error) {
  const std::string text = user_message(error);
  const auto begin = text.find("\": ");
  return begin == text.npos || !text.starts_with("inspect ") ? text : text.substr(begin + 3);
}

std::string wait_expiry_text(const LeaseInfo& info) {
  if (!info.remaining) return "without an expiry";
  if (info.released) return fmt::format("busy for another {}", show(*info.remaining));
  return fmt::format("for another {} unless renewed", show(*info.remaining));
}

std::string lease_wait_line(const LeaseKey& key, const Result<LeaseInfo>& info, Progress::Scope scope) {
  if (!info.has_value()) return fmt::format("waiting for {}; {}", printable(key.str()), printable(cause(info.error())));
  if (scope == Progress::Scope::errors_only) return "";
  return wait_line("waiting", key, info.value(), this_process());
}

}  // namespace

std::string this_process() {
  std::array<char, 256> host{};
  if (::gethostname(host.data(), host.size() - 1) != 0) host = {"unknown-host"};
  std::string text(host.data());
  std::ranges::replace_if(text, [](char c) { return static_cast<unsigned char>(c) <= ' '; }, '_');
  return fmt::format("{}:{}", text, ::getpid());
}

std::string wait_line(std::string_view what, const LeaseKey& key, const LeaseInfo& info, std::string_view waiter) {
  std::string line = fmt::format("{} for {}: ", what, printable(key.str()));
  if (!info.held) {
    // A free lease can be refused for a while, for example by servers of a quorum that have just restarted.
    line += "free, but not granted yet";
  } else if (has_lock_delay(info)) {
    line += fmt::format("closed for a few seconds, {}", closed_because);
  } else if (info.may_be_data) {
    line += "this key may be data, and never expires. Find out which program writes it";
  } else if (info.holders.empty()) {
    line += "held by hundreds of readers or holders of permits, or more";
  } else if (is_shared(info)) {
    line += "held by " + holders_summary(info);
  } else {
    line += (info.released ? "released by " : "held by ") + holder_name(first_holder(info));
    const std::optional<Millis> held_for = first_holder(info).held_for;
    if (held_for && !info.released) line += fmt::format(" for {}", show(*held_for));
    line += ", " + wait_expiry_text(info);
  }
  const auto place = std::ranges::find(info.waiting, waiter, &LeaseInfo::Waiter::holder);
  if (place != info.waiting.end()) {
    return fmt::format("place {} of {}, {}", place - info.waiting.begin() + 1, info.waiters, line);
  }
  return info.waiters > 0 ? fmt::format("{}; {} in the queue", line, info.waiters) : line;
}

Progress::Progress(const Context& context, const LeaseKey& key, Inspect inspect)
    : Progress(context,
               [key, inspect = std::move(inspect)](Scope scope) { return lease_wait_line(key, inspect(), scope); }) {}

Progress::Progress(const Context& context, Describe describe) : describe_(std::move(describe)) {
  if (context.quiet()) return;
  reporter_ = std::jthread([this](const std::stop_token& over) {
    auto delay = 1'000ms;
    for (bool first = true;; first = false) {
      sleep_until(deadline_in(delay), over);
      if (over.stop_requested()) return;
      if (line_.works()) {
        report(Scope::everything);
      } else if (first) {
        report(Scope::errors_only);
        delay = 4s;
      } else {
        report(Scope::everything);
        delay = 60s;
      }
    }
  });
}

Progress::~Progress() {
  if (!reporter_.joinable()) return;
  reporter_.request_stop();
  reporter_.join();
}

void Progress::report(Scope scope) {
  const std::string line = describe_(scope);
  if (line.empty()) return;
  if (line_.works()) {
    line_.draw(line);
  } else {
    print_error(line);
  }
}

}  // namespace redlease::cli
