#include "redlease/detail/backend/quorum/quorum_nodes.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include "redlease/detail/resp/decimal.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::inline v0::detail {

NodeIdentity NodeIdentity::read(std::string_view info) {
  NodeIdentity who;
  who.run_id = info_field(info, "run_id");
  who.uptime = std::chrono::seconds(to_number(info_field(info, "uptime_in_seconds")));
  if (info_field(info, "role") == "slave") {
    who.primary = fmt::format("{}:{}", info_field(info, "master_host"), info_field(info, "master_port"));
  }
  return who;
}

QuorumNodes::QuorumNodes(std::vector<ServerConfig> endpoints, Millis quarantine) : quarantine_(quarantine) {
  for (ServerConfig& endpoint : endpoints) {
    Node& node = nodes_.emplace_back(std::move(endpoint));
    node.same_as = endpoints.size();
  }
}

Result<std::stop_token> QuorumNodes::admit(std::size_t node, const NodeIdentity& who, Deadline now) {
  const MutexLock lock(mutex_);
  Node& own = nodes_[node];
  if (who.run_id.empty()) {
    set_run_id(own, {});
    return std::stop_token();
  }
  const bool is_new_process = own.run_id != who.run_id;

  // A restarted server may grant leases only once it has been up for `quarantine_`, so its uptime must never be
  // overestimated. The server computes the uptime from whole seconds, so we subtract one second.
  Millis uptime = std::max(who.uptime - Millis(1'000), Millis(0));
  // The reported uptime is also too long if the server's clock was set forward. So after a restart, we limit it to the
  // time since we last saw the previous process. The exception is a URL that led to the same server as another URL: its
  // address has probably been corrected, so the new process is a different server rather than a restart.
  const bool was_duplicate = own.same_as != size();
  if (!was_duplicate && !own.run_id.empty() && is_new_process) {
    uptime = std::min(uptime, std::chrono::floor<Millis>(now - own.seen.load()));
  }

  // A durable server is quarantined too, because its settings do not show whether it has started with all its data.
  if (is_new_process && uptime < quarantine_) {
    // A running quarantine is never shortened. `who` may come from a delayed reply of an earlier server process, or an
    // earlier restart may have lost leases that are still held.
    own.quarantined_until = std::max(own.quarantined_until.load(), deadline_after(now, quarantine_ - uptime));
  }
  set_run_id(own, who.run_id);
  if (own.connections.stop_requested()) own.connections = {};
  on_alive(node, now);
  if (!who.primary.empty()) {
    return Error{Errc::unsupported,
                 fmt::format("{} is a replica of {}. A quorum needs independent servers: give it only primaries",
                             server(node), who.primary)};
  }
  return own.connections.get_token();
}

void QuorumNodes::set_run_id(Node& node, const std::string& run_id) {
  // If the URL now leads to another server process, we first close the connections to the former process. Otherwise
  // replies on those connections would count as votes of the new one.
  if (node.run_id != run_id) node.connections.request_stop();
  node.run_id = run_id;
  // Two URLs that lead to one server would give it two votes.
  for (Node& one : nodes_) {
    std::size_t same = size();
    for (std::size_t i = 0; i < size(); ++i) {
      if (&nodes_[i] != &one && !one.run_id.empty() && nodes_[i].run_id == one.run_id) same = i;
    }
    one.same_as = same;
  }
}

// When two URLs lead to the same server, both lose their vote. If one of these URLs becomes unreachable, we forget
// where it led, so that the other URL gets its vote back.
void QuorumNodes::on_unreachable(std::size_t node) {
  const MutexLock lock(mutex_);
  if (nodes_[node].same_as != size()) set_run_id(nodes_[node], {});
}

void QuorumNodes::on_alive(std::size_t node, Deadline at) noexcept {
  std::atomic<Deadline>& seen = nodes_[node].seen;
  // Both event loops write this time, and it must never move backwards.
  Deadline known = seen;
  while (known < at) {
    const bool stored = seen.compare_exchange_weak(known, at);
    if (stored) break;
  }
}

void QuorumNodes::recheck_duplicates(Deadline now) {
  const auto votes = [this](const Node& node) { return node.same_as == size(); };
  if (std::ranges::all_of(nodes_, votes)) return;
  const MutexLock lock(mutex_);
  if (now < next_recheck_) return;
  next_recheck_ = deadline_after(now, Millis(1'000));
  for (Node& node : nodes_) {
    if (!votes(node)) node.connections.request_stop();
  }
}

std::optional<Error> QuorumNodes::no_vote(std::size_t node) const {
  const std::size_t same = nodes_[node].same_as;
  if (same == size()) return std::nullopt;
  return Error{
      Errc::unsupported,
      fmt::format(
          "{} and {} are the same server, so neither has a vote. A quorum needs independent servers: name each once",
          server(std::min(node, same)), server(std::max(node, same)))};
}

std::optional<Error> QuorumNodes::quarantined(std::size_t node, Deadline now) const {
  const Deadline until = nodes_[node].quarantined_until;
  if (now >= until) return std::nullopt;
  return Error{
      Errc::not_ready,
      fmt::format(
          "{} grants nothing for another {} s: it started a short time ago and may have forgotten leases that are held",
          server(node), std::chrono::ceil<std::chrono::seconds>(until - now).count())};
}

}  // namespace redlease::inline v0::detail
