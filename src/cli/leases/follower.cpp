#include "cli/leases/follower.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <format>

#include "cli/base/glob.hpp"
#include "cli/base/output.hpp"

namespace redlease::cli {

Follower::Follower(const Context& context, Client& client, const std::vector<std::string>& names,
                   const std::optional<std::string>& pattern, Deadline end)
    : context_(context), client_(client), end_(end), named_(names.begin(), names.end()), pattern_(pattern) {
  context.require_server();
  if (pattern) {
    if (auto name = glob_literal(*pattern)) {
      named_.insert(*std::move(name));
      pattern_.reset();
    }
  }
  for (const std::string& name : named_) (void)LeaseKey(name);  // throws for invalid names
  followed_ = named_;
}

void Follower::find(const std::stop_token& stop) {
  const Deadline begun = LeaseClock::now();
  for (const std::string& name : free_) followed_.erase(name);
  const auto follow = [&](const std::vector<Look>& looks) {
    for (const Look& look : looks) {
      if (look.info && (is_ours(*look.info) || look.info->waiters > 0)) followed_.insert(look.key);
    }
  };
  // Even the shortest watch should see the leases of a server that is far away.
  constexpr Millis time_for_first_scan(1'000);
  const bool is_first = next_find_ == Deadline::min();
  const Deadline end = is_first ? std::max(end_, begun + time_for_first_scan) : end_;
  const bool is_complete = scan_leases(context_, client_, *pattern_, KeyFilter::ours, stop, end, follow);
  if (is_first && !is_complete && !stop.stop_requested()) {
    print_error(fmt::format("--for was over before all keys at {} had been scanned, so leases may be missing",
                            context_.server()));
  }
  const Deadline ended = LeaseClock::now();
  // Scans are costly for the server, so pause long enough that they take only a twentieth of the time.
  next_find_ = ended + 19 * (ended - begun);
}

std::vector<Look> Follower::round(const std::stop_token& stop) {
  if (pattern_ && LeaseClock::now() >= next_find_) find(stop);
  auto looks = look_at(client_, {followed_.begin(), followed_.end()}, stop);
  free_.clear();
  for (const Look& look : looks) {
    const bool free = !look.info || (!look.info->held && look.info->waiters == 0);
    if (free && !named_.contains(look.key)) free_.push_back(look.key);
    if (!look.info && named_.contains(look.key)) {
      throw Failure(Exit::not_a_lease, "not_a_lease",
                    fmt::format("{} at {} holds data that is not a lease", printable(look.key), context_.server()));
    }
  }
  return looks;
}

std::string utc_now() { return std::format("{:%FT%T}Z", std::chrono::floor<Millis>(std::chrono::system_clock::now())); }

}  // namespace redlease::cli
