#include "redlease/options.hpp"

#include <algorithm>
#include <cmath>

#include "redlease/detail/base/stray_characters.hpp"
#include "redlease/detail/base/tls_support.hpp"

namespace redlease::inline v0 {

using namespace std::chrono_literals;

// The checks compare with ttl / 3 instead of multiplying the other duration by 3, for example, because the caller may
// pass any value and a product could overflow.
std::optional<std::string_view> validate(const LeaseOptions& o) noexcept {
  if (o.ttl < 10ms || o.ttl > 24h) return "ttl must be between 10 ms and 24 h";
  if (std::isnan(o.wait.count())) return "wait must be a duration, and this one is NaN";
  if (o.op_timeout && (*o.op_timeout < 1ms || *o.op_timeout > o.ttl / 3)) {
    return "op_timeout must be between 1 ms and a third of ttl";
  }
  if (o.renew_interval && (*o.renew_interval < 10ms || *o.renew_interval > o.ttl / 3)) {
    return "renew_interval must be between 10 ms and a third of ttl";
  }
  if (o.renew_interval && o.renew == false) return "renew_interval needs renewals, so it excludes renew = false";
  if (o.max_hold && *o.max_hold <= 0ms) return "max_hold must be positive (leave it out for no limit)";
  if (o.progress_timeout && *o.progress_timeout <= 0ms)
    return "progress_timeout must be positive (leave it out for none)";
  if (o.progress_timeout && o.renew == false) return "progress_timeout ends renewals, so it excludes renew = false";
  if (o.min_hold && (*o.min_hold <= 0ms || *o.min_hold > 24h)) {
    return "min_hold must be positive and at most 24 h (leave it out for none)";
  }
  if (o.stop_before < 0ms || o.stop_before > o.ttl / 2) return "stop_before must be between 0 and half of ttl";
  if (o.max_hold && o.stop_before >= *o.max_hold) return "stop_before must be shorter than max_hold";
  if (o.fence_floor && *o.fence_floor >= FencingToken{std::uint64_t{1} << 52}) return "fence_floor must be below 2^52";
  if (o.label.size() > detail::max_label_size) return "label must have at most 256 bytes";
  if (o.fenced) return std::nullopt;
  if (o.min_hold) return "min_hold needs the server's record of the grant, so it excludes fenced = false";
  if (o.fence_floor) return "fence_floor needs a fence, so it excludes fenced = false";
  if (!o.label.empty()) return "label needs the server's record of the grant, so it excludes fenced = false";
  return std::nullopt;
}

Millis LeaseOptions::op_timeout_or_default() const noexcept {
  return op_timeout.value_or(std::clamp<Millis>(ttl / 3, 1ms, 1s));
}

std::optional<std::string_view> validate(const ClientOptions& o) noexcept {
  // CLIENT SETNAME accepts only these characters. The limit on the size is our own.
  if (!std::ranges::all_of(o.name, [](char c) { return c > ' ' && c <= '~'; }) || o.name.size() > 256) {
    return "name must be printable ASCII without spaces, at most 256 bytes";
  }
  if (o.key_prefix.size() > 511) return "key_prefix must have at most 511 bytes";
  if (detail::stray_characters_in_prefix(o.key_prefix)) {
    return "key_prefix must not contain a carriage return or a comment with #, begin with a byte order mark, begin or "
           "end with white space, or be enclosed in quotes. Editors and env files add these, and Clients with "
           "different prefixes do not exclude each other";
  }
  // The condition is negated as a whole so that NaN is refused too.
  if (!(o.drift >= 0 && o.drift < 0.5)) return "drift must be at least 0 and below 0.5";
  if (o.quarantine < 0ms) return "quarantine must not be negative (0 switches it off)";
  if (o.fence_retention < 1s || o.fence_retention > 365 * 24h)
    return "fence_retention must be between 1 s and 365 days";
  if (o.acks > 100) return "acks must be at most 100";
  if (o.call_timeout < 1ms || o.call_timeout > 24h) return "call_timeout must be between 1 ms and 24 h";
  if (o.retry_timeout && (*o.retry_timeout < 1ms || *o.retry_timeout > 24h))
    return "retry_timeout must be between 1 ms and 24 h";
  if (!detail::has_tls && detail::asks_for_tls(o.tls)) return detail::tls_missing;
  if (o.tls.cert_file.empty() != o.tls.key_file.empty()) {
    return "tls.cert_file and tls.key_file must be given together or not at all";
  }
  // Messages show this name, so it must not be a key that has ended up in the wrong setting.
  if (o.tls.server_name.size() > 253 || o.tls.server_name.find_first_of(" \t\r\n/+=") != std::string::npos)
    return "tls.server_name must be a host name or an address";
  if (o.tls.verify && !o.tls.verify_name && o.tls.ca_file.empty()) {
    return "tls.verify_name = false needs tls.ca_file with the server's private authority: the system's authorities "
           "issue certificates to anybody, so anybody could pose as the server";
  }
  return std::nullopt;
}

}  // namespace redlease::inline v0
