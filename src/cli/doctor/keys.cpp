// The checks keys.*, which scan the keys under the user's prefix. They look for leases that never expire, and for
// fencing tokens that are ahead of the server's clock. The clock matters because new fencing tokens are computed from
// it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <unordered_set>

#include "cli/base/glob.hpp"
#include "cli/base/quantity.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"
#include "cli/input/suggestions.hpp"
#include "cli/leases/holders.hpp"
#include "cli/leases/lease_scan.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::cli::doctor {
using namespace detail;
namespace {

constexpr std::size_t max_keys = 100'000;
constexpr Millis longest_scan{5'000};
constexpr std::size_t batch = 5'000;

// If another program's long keys make the page too large for a reply, this lowers `size` and asks again.
std::optional<Reply> scan_page(Probe& probe, const std::string& cursor, const std::string& pattern, int& size) {
  for (;; size /= 4) {
    auto reply = probe.ask_for(Reply::Kind::array,
                               {"SCAN", cursor, "MATCH", pattern, "COUNT", std::to_string(size), "TYPE", "string"});
    if (reply || !probe.had_bad_reply() || size < 4) return reply;
  }
}

// Lists the string keys under the prefix, except those too long for a lease. The Probe keeps the result, so that both
// checks share one scan.
std::optional<Probe::Keys> scan(Probe& probe) {
  if (probe.keys) return probe.keys;
  Probe::Keys scanned;
  std::unordered_set<std::string> seen;  // SCAN may return a key twice
  const std::string pattern = glob_escaped(probe.context().prefix()) + "*";
  const Deadline end = deadline_in(longest_scan);
  std::string cursor = "0";
  int page_size = 1'000;
  do {
    auto reply = scan_page(probe, cursor, pattern, page_size);
    if (!reply) return std::nullopt;
    if (reply->elements != 2 || reply->items[0].kind != Reply::Kind::text ||
        reply->items[1].kind != Reply::Kind::array) {
      probe.set_last_error("SCAN got a reply of the wrong type");
      return std::nullopt;
    }
    cursor = reply->items[0].text;
    for (std::size_t i = 0; i < reply->items[1].elements; ++i) {
      std::string& key = reply->items[1].items[i].text;
      if (key.size() <= LeaseKey::max_size || lease_of_helper(key)) seen.insert(std::move(key));
    }
  } while (cursor != "0" && seen.size() < max_keys && LeaseClock::now() < end && !probe.stop().stop_requested());
  scanned.complete = cursor == "0";
  scanned.names.assign(seen.begin(), seen.end());
  std::ranges::sort(scanned.names);
  probe.keys = std::move(scanned);
  return probe.keys;
}

// Sends `command key` for each key, in large pipelines. Returns nothing if any reply is missing.
std::optional<std::vector<Reply>> ask_each(Probe& probe, const std::string& command,
                                           const std::vector<std::string>& keys) {
  std::vector<Reply> replies;
  for (std::size_t i = 0; i < keys.size(); i += batch) {
    std::vector<Words> commands;
    for (std::size_t k = i; k < std::min(i + batch, keys.size()); ++k) commands.push_back({command, keys[k]});
    for (QueryResult& result : probe.ask_all(commands)) {
      if (!result.reply) return std::nullopt;
      replies.push_back(*std::move(result.reply));
    }
  }
  return replies;
}

std::string some_of(const std::vector<std::string>& keys) {
  const std::size_t shown = std::min<std::size_t>(keys.size(), 5);
  return fmt::format("{}{}", fmt::join(keys.begin(), keys.begin() + static_cast<std::ptrdiff_t>(shown), ", "),
                     keys.size() > shown ? ", …" : "");
}

constexpr std::string_view cut_short = "none in the keys checked; there are too many to check them all";

std::optional<FencingToken> holders_fence(const Probe& probe, const std::string& name) {
  try {
    const Result<LeaseInfo> info = probe.client().inspect(name);
    if (info.has_value()) return sole_fence(info.value());
  } catch (const std::invalid_argument&) {
    // The scan can find keys that are not valid as the name of a lease.
  }
  return std::nullopt;
}

// Says how to remove a key that never expires. If redlease has not written the key, removing it needs `break --force`
// and might destroy data, so the advice then includes a warning.
std::string removal_advice(const Probe& probe, const std::string& key, bool was_leased) {
  const Context& context = probe.context();
  const std::string name = key.substr(context.prefix().size());
  const std::string show = command_line(context, {"show"}, name);
  if (was_leased) {
    return fmt::format(
        "inspect it with `{}`. If it is a lease, stop all processes that use it, and their commands, and then remove "
        "it with `{}`. Do the same for the others",
        show, break_line(context, name, holders_fence(probe, name)));
  }
  return fmt::format(
      "inspect it with `{}`. It may be data, so find out which program writes it. Only if it is a lock whose users "
      "have all stopped, delete it with `{}`. Do the same for the others",
      show, command_line(context, {"break", "--yes", "--force"}, name));
}

Verdict expiry(Probe& probe) {
  auto scanned = scan(probe);
  if (!scanned) return probe.unknown();
  const bool all = !probe.context().prefix().empty();
  // Without a prefix, a key that never expires may well be an application's data. So a key is then checked only if it
  // has a meta key, which redlease writes beside a lease.
  const std::unordered_set<std::string> names(scanned->names.begin(), scanned->names.end());
  std::erase_if(scanned->names, [&](const std::string& key) {
    return is_helper_name(key) || (!all && !names.contains(helper_name(key, meta_suffix)));
  });
  const auto left = ask_each(probe, "PTTL", scanned->names);
  if (!left) return probe.unknown();
  std::vector<std::string> endless;
  for (std::size_t i = 0; i < left->size(); ++i) {
    const Reply& reply = (*left)[i];
    if (reply.kind != Reply::Kind::integer) return unknown(fmt::format("PTTL was refused ({})", reply.first_word()));
    if (reply.integer == -1) endless.push_back(scanned->names[i]);
  }
  if (endless.empty() && !scanned->complete) return unknown(std::string(cut_short));
  if (endless.empty()) {
    const auto looked_at = static_cast<std::int64_t>(scanned->names.size());
    if (all) return ok(fmt::format("none without an expiry; {} checked", counted(looked_at, "possible lease")));
    return ok(
        fmt::format("none without an expiry; {} checked (other keys only with --prefix)", counted(looked_at, "lease")));
  }
  const bool was_leased = names.contains(helper_name(endless.front(), meta_suffix));
  return warn(fmt::format("{} without an expiry: {}", counted(std::ssize(endless), "key"), some_of(endless)),
              "a lease without an expiry stays held forever if its holder dies",
              removal_advice(probe, endless.front(), was_leased));
}

Verdict fences(Probe& probe) {
  auto scanned = scan(probe);
  const auto now = probe.best_time(3);
  if (!scanned || !now) return probe.unknown();
  std::erase_if(scanned->names, [](const std::string& key) { return !key.ends_with(meta_suffix); });
  const auto metas = ask_each(probe, "GET", scanned->names);
  if (!metas) return probe.unknown();
  // Convert the server's time to a fence as the scripts do: seconds * 2^20 + microseconds. One second is added, because
  // leases may have been granted since the time was read.
  const std::int64_t clock = (now->server / 1'000'000 + 1) * (1 << 20) + now->server % 1'000'000;
  std::int64_t highest = 0;
  std::vector<std::string> ahead;
  for (std::size_t i = 0; i < metas->size(); ++i) {
    const Reply& reply = (*metas)[i];
    if (reply.is_error()) return unknown(fmt::format("GET was refused ({})", reply.first_word()));
    if (!reply.text.starts_with("v1 ")) continue;  // a meta key's value begins with "v1 <fence>" (docs/protocol.md)
    const auto fence = to_integer(reply.text.substr(3, reply.text.find(' ', 3) - 3));
    if (!fence || *fence <= clock) continue;
    ahead.push_back(lease_of_helper(scanned->names[i]).value_or(scanned->names[i]));
    highest = std::max(highest, *fence);
  }
  if (ahead.empty()) {
    if (!scanned->complete) return unknown(std::string(cut_short));
    return ok(fmt::format("none ahead of the clock; {} checked", counted(std::ssize(*metas), "fence")));
  }
  const Millis by{((highest - clock) / (1 << 20) + 1) * 1'000};
  return warn(
      fmt::format("{} up to {} ahead of the clock: {}", counted(std::ssize(ahead), "fence"), show(by), some_of(ahead)),
      "the server's clock was set back, or a fence_floor was too high. Fences still grow. But if the server loses its "
      "data before its clock has caught up, new fences are lower, and the resource refuses new holders",
      fmt::format("keep the data for another {} (durability.persistence); after data loss, acquire once with the "
                  "resource's latest fence as --fence-floor. Do not set the clock forward, which ends held leases",
                  show(by)));
}

}  // namespace

std::span<const Check> key_checks() {
  static constexpr std::array<Check, 2> checks{{{"keys.expiry", expiry}, {"keys.fences", fences}}};
  return checks;
}

}  // namespace redlease::cli::doctor
