#include "quorum_nodes.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>
#include "../../wire/decimal.hpp"
#include "../../wire/server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr std::size_t most_owed = 4'096;

// The value of a line "name:value" of INFO; empty if there is none.
std::string_view field(std::string_view info, std::string_view name) noexcept {
  for (std::size_t at = info.find(name); at != info.npos; at = info.find(name, at + 1)) {
    const bool whole = (at == 0 || info[at - 1] == '\n') && info.substr(at + name.size()).starts_with(':');
    if (!whole) continue;
    const std::string_view value = info.substr(at + name.size() + 1);
    return value.substr(0, value.find_first_of("\r\n"));
  }
  return {};
}

// Whether each change is on the disk before it is answered, so that a restart loses nothing.
bool always_syncs(Connection& connection, const Limits& limits) {
  std::string& frame = connection.frame();
  append_command(frame, {"CONFIG", "GET", "*appendfsync*"});
  if (connection.call(frame, limits) != Delivery::answered) return false;
  const Reply& reply = connection.reply();
  const auto has = [&reply](std::string_view option, std::string_view value) {
    for (std::size_t i = 0; reply.kind == Reply::Kind::array && i + 1 < reply.elements; i += 2) {
      if (reply.items[i].text == option && reply.items[i + 1].text == value) return true;
    }
    return false;
  };
  return has("appendfsync", "always") && !has("no-appendfsync-on-rewrite", "yes");
}

}  // namespace

NodeIdentity NodeIdentity::read(std::string_view info) {
  NodeIdentity who;
  who.run_id = field(info, "run_id");
  who.uptime = std::chrono::seconds(to_number(field(info, "uptime_in_seconds")));
  who.loading = field(info, "loading") == "1";
  who.append_only = field(info, "aof_enabled") == "1";
  if (field(info, "role") == "slave") {
    who.primary = fmt::format("{}:{}", field(info, "master_host"), field(info, "master_port"));
  }
  return who;
}

QuorumNodes::QuorumNodes(std::vector<Endpoint> endpoints, Millis quarantine, Millis retention)
    : quarantine_(quarantine), retention_(retention) {
  name_ = "quorum:";
  for (Endpoint& endpoint : endpoints) {
    if (!nodes_.empty()) name_ += ',';
    name_ += endpoint.display;
    nodes_.emplace_back(std::move(endpoint)).same_as = endpoints.size();
  }
}

Result<std::unique_ptr<Connection>> QuorumNodes::open(std::size_t node, const Limits& limits) {
  const bool hasty = limits.deadline < deadline_in(Millis(200));
  auto opened = nodes_[node].dialer.open(limits);
  auto who = opened.has_value() ? identify(node, *opened.value(), limits) : Result<NodeIdentity>(opened.error());
  if (!who.has_value()) {
    // An attempt without time does not show that the URL leads nowhere.
    if (!hasty && !limits.stop.stop_requested()) free_twin(node);
    return who.error();
  }
  if (who.value().run_id.empty()) {
    const MutexLock lock(mutex_);
    leads_to(nodes_[node], {});
    return opened;
  }
  if (auto error = admit(node, who.value(), *opened.value())) return *std::move(error);
  return opened;
}

Result<NodeIdentity> QuorumNodes::identify(std::size_t node, Connection& connection, const Limits& limits) {
  std::string& frame = connection.frame();
  append_command(frame, {"INFO"});
  if (connection.call(frame, limits) != Delivery::answered) return connection.error();
  const Reply& reply = connection.reply();
  NodeIdentity who;
  if (reply.kind == Reply::Kind::text) who = NodeIdentity::read(reply.text);
  // A server reports no append-only file while it loads one, so it is judged afterwards.
  if (who.loading) {
    return Error{Errc::not_ready, fmt::format("{} is loading its data; nothing was executed. Try again", server(node))};
  }
  if (who.run_id.empty()) {
    if (quarantine_ == Millis(0)) return who;
    const std::string said = reply.is_error() ? std::string(quotable(reply.text)) : "no run_id";
    return Error{reply.is_error() ? classify(said).code : Errc::unsupported,
                 fmt::format("{} does not answer INFO ({}), so a quorum cannot see whether it has restarted and "
                             "forgotten its leases. Allow +info, or set ClientOptions::quarantine to 0 on all clients",
                             server(node), said)};
  }
  who.forgets = !who.append_only || !always_syncs(connection, limits);
  if (connection.broken()) return connection.error();
  return who;
}

std::optional<Error> QuorumNodes::admit(std::size_t node, const NodeIdentity& who, Connection& connection) {
  const Deadline now = LeaseClock::now();
  const MutexLock lock(mutex_);
  Node& own = nodes_[node];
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
  connection.end_with(own.connections);
  own.forgets = who.forgets;
  heard(node, now);
  if (!who.primary.empty()) {
    return Error{Errc::unsupported,
                 fmt::format("{} is a replica of {}. A quorum needs independent servers: give it only primaries",
                             server(node), who.primary)};
  }
  return std::nullopt;
}

void QuorumNodes::leads_to(Node& node, const std::string& run_id) {
  if (node.run_id != run_id) node.connections.request_stop();  // before the votes change: see open()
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
void QuorumNodes::free_twin(std::size_t node) {
  const MutexLock lock(mutex_);
  if (nodes_[node].same_as != size()) leads_to(nodes_[node], {});
}

void QuorumNodes::heard(std::size_t node, Deadline at) noexcept {
  std::atomic<Deadline>& seen = nodes_[node].seen;
  for (Deadline known = seen; known < at && !seen.compare_exchange_weak(known, at);) continue;
}

void QuorumNodes::look_again() {
  const auto votes = [this](const Node& node) { return node.same_as == size(); };
  if (std::ranges::all_of(nodes_, votes)) return;
  const Deadline now = LeaseClock::now();
  const MutexLock lock(mutex_);
  if (now < looks_at_) return;
  looks_at_ = deadline_after(now, Millis(1'000));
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

std::optional<Error> QuorumNodes::quarantined(std::size_t node) const {
  const Deadline until = nodes_[node].quarantined_until;
  if (until == Deadline::min()) return std::nullopt;
  const Deadline now = LeaseClock::now();
  if (now >= until) return std::nullopt;
  return Error{
      Errc::not_ready,
      fmt::format(
          "{} grants nothing for another {} s: it started a short time ago and may have forgotten leases that are held",
          server(node), std::chrono::ceil<std::chrono::seconds>(until - now).count())};
}

void QuorumNodes::owe(std::size_t node, Owed owed) noexcept {
  try {
    const MutexLock lock(mutex_);
    std::deque<Owed>& all = nodes_[node].owed;
    if (all.size() == most_owed) all.pop_front();
    all.push_back(std::move(owed));
    nodes_[node].owes_at = std::min(nodes_[node].owes_at.load(), all.back().due);
  } catch (const std::bad_alloc&) {
    // The lease ends there with its ttl.
  }
}

std::deque<QuorumNodes::Owed> QuorumNodes::take_owed(std::size_t node, Deadline now) {
  const MutexLock lock(mutex_);
  Node& own = nodes_[node];
  std::erase_if(own.owed, [now](const Owed& each) { return each.over <= now; });
  const auto later =
      std::partition(own.owed.begin(), own.owed.end(), [now](const Owed& each) { return each.due <= now; });
  std::deque<Owed> due(std::make_move_iterator(own.owed.begin()), std::make_move_iterator(later));
  own.owed.erase(own.owed.begin(), later);
  own.owes_at = Deadline::max();
  for (const Owed& each : own.owed) own.owes_at = std::min(own.owes_at.load(), each.due);
  return due;
}

}  // namespace redlease::inline v0::detail
