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
  who.loading = info_field(info, "loading") == "1";
  who.append_only = info_field(info, "aof_enabled") == "1";
  if (info_field(info, "role") == "slave") {
    who.primary = fmt::format("{}:{}", info_field(info, "master_host"), info_field(info, "master_port"));
  }
  return who;
}

QuorumNodes::QuorumNodes(std::vector<ServerConfig> endpoints, Millis quarantine) : quarantine_(quarantine) {
  for (ServerConfig& endpoint : endpoints) nodes_.emplace_back(std::move(endpoint)).same_as = endpoints.size();
}

Result<std::stop_token> QuorumNodes::admit(std::size_t node, const NodeIdentity& who, Deadline now) {
  const MutexLock lock(mutex_);
  Node& own = nodes_[node];
  if (who.run_id.empty()) {
    leads_to(own, {});
    return std::stop_token();
  }
  // The server subtracts two times in whole seconds, so its uptime may be too long by a second. If its clock was set,
  // by more. It did not run when we last saw another run, unless the URL was corrected: then that was another server.
  Millis uptime = std::max(who.uptime - Millis(1'000), Millis(0));
  if (own.same_as == size() && !own.run_id.empty() && own.run_id != who.run_id) {
    uptime = std::min(uptime, std::chrono::floor<Millis>(now - own.seen.load()));
  }
  // A run that writes everything to disk has only what the run before it wrote. Never shortened: this may be late news
  // of an earlier run, or an earlier start may have forgotten more than this one.
  if (own.run_id != who.run_id && (who.forgets || own.forgets) && uptime < quarantine_) {
    own.quarantined_until = std::max(own.quarantined_until.load(), deadline_after(now, quarantine_ - uptime));
  }
  leads_to(own, who.run_id);
  if (own.connections.stop_requested()) own.connections = {};
  own.forgets = who.forgets;
  on_alive(node, now);
  if (!who.primary.empty()) {
    return Error{Errc::unsupported,
                 fmt::format("{} is a replica of {}. A quorum needs independent servers: give it only primaries",
                             server(node), who.primary)};
  }
  return own.connections.get_token();
}

void QuorumNodes::leads_to(Node& node, const std::string& run_id) {
  if (node.run_id != run_id) node.connections.request_stop();  // before the votes change: see admit()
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

// Otherwise a URL that can no longer be reached would keep the other one from voting for ever.
void QuorumNodes::on_unreachable(std::size_t node) {
  const MutexLock lock(mutex_);
  if (nodes_[node].same_as != size()) leads_to(nodes_[node], {});
}

void QuorumNodes::on_alive(std::size_t node, Deadline at) noexcept {
  std::atomic<Deadline>& seen = nodes_[node].seen;
  for (Deadline known = seen; known < at && !seen.compare_exchange_weak(known, at);) continue;
}

void QuorumNodes::recheck_twins(Deadline now) {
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
