#include "redlease/detail/route/cluster/slot_refresher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/cluster/slot_query.hpp"

namespace redlease::inline v0::detail {
namespace {

// The time for which a refresh waits for one node starts at the minimum. While nodes time out, it grows to the
// maximum, or further if a caller allows more.
constexpr Millis min_fetch_timeout{300};
constexpr Millis max_fetch_timeout{2'400};
// A request may go on for this long, even if the refresh has turned to other nodes. Much more would do harm: the
// addresses of a host name share this time, so one that is dead would use up all of a caller's default op_timeout.
constexpr Millis min_request_time{900};
// Choosing a cluster may take the replies of several nodes (see SeedVote), and callers are waiting for that. So the
// next node is then asked after this time already.
constexpr Millis vote_stagger{100};
// A map is confirmed on a new connection after a random time between these two, so that Clients which have failed
// together do not connect together.
constexpr Millis min_confirmation_delay{4'000};
constexpr Millis max_confirmation_delay{8'000};

}  // namespace

// The requests of one refresh. They are hedged: a request goes on after the refresh has turned to the next node, and
// the first acceptable map wins. A node that is merely far away looks like a hung one at first, and if its request were
// cancelled, so would be those to all other nodes.
class SlotRefresher::Search {
 public:
  explicit Search(SlotRefresher& refresher)
      : refresher_(refresher),
        loop_(refresher.loop_),
        topology_(refresher.topology_),
        vote_(topology_.seeds().cluster),
        progress_(loop_) {}

  // From now on, this search opens a connection to each node that it asks.
  void use_new_connections() noexcept { uses_new_connections_ = true; }

  // Begins a pass over the nodes, in which each counts as slow after `timeout`.
  void begin_pass(Millis timeout) {
    timeout_ = timeout;
    vote_ = SeedVote(topology_.seeds().cluster);
    pass_.clear();
  }

  // Asks the node for its map, and waits for up to `timeout`. The node must outlive the search.
  Task<void> ask(const ServerConfig& node, Millis timeout) {
    const bool was_slow = is_slow(node);
    Attempt& attempt = attempts_.emplace_back(node, loop_.now());
    // A firewall may drop only new connections, and the node is then still in use.
    if (uses_new_connections_ && was_slow) requests_.spawn(ask_on_open_connection(attempt));
    pass_.push_back(&attempt);
    requests_.spawn(run(attempt));
    return wait_for(attempt, timeout);
  }

  // Waits until each node of this pass has replied or counts as slow.
  Task<void> finish_pass() {
    for (const Attempt* const attempt : pass_) co_await wait_for(*attempt, timeout_);
  }

  // Whether the topology has accepted a map.
  bool has_succeeded() const noexcept { return has_succeeded_; }
  // If that map came on a new connection, this says how long it took.
  std::optional<LeaseClock::duration> connect_time() const noexcept { return connect_time_; }
  const SeedVote& vote() const noexcept { return vote_; }

  bool has_slow_node() const {
    return std::ranges::any_of(pass_, [this](const Attempt* each) { return error_of(*each).code == Errc::timed_out; });
  }

  // Combines the errors of this pass so far. The result has no code if there are none.
  Error error() const {
    Error all;
    for (const Attempt* const attempt : pass_) {
      const Error one = error_of(*attempt);
      if (!one.code) continue;
      if (all.code) all.detail += "; ";
      all.detail += one.detail;
      // If any node's error is temporary, the combined error is too, so that waiters keep trying.
      if (!all.code || !is_final(one.code)) all.code = one.code;
    }
    return all;
  }

 private:
  struct Attempt {
    Attempt(const ServerConfig& to, Deadline now) : node(to), begun(now) {}

    const ServerConfig& node;
    const Deadline begun;
    std::shared_ptr<MapConnections::Dial> dial;  // null unless the attempt needs a new connection
    std::optional<Error> error;
  };

  Task<void> run(Attempt& attempt) {
    if (!uses_new_connections_) co_await ask_on_open_connection(attempt);
    if (!has_succeeded_ && !attempt.error) co_await ask_on_new_connection(attempt);
  }

  // This leaves the attempt undecided if there is no open connection, or if its node has left our cluster. Another node
  // may have that address by now.
  Task<void> ask_on_open_connection(Attempt& attempt) {
    Connection* const connection = refresher_.connections_.find(attempt.node);
    if (connection == nullptr) co_return;
    // The timeout is long, because a connection that misses it counts as stalled for the program's calls too.
    const Cancellation cancellation{attempt.begun + refresher_.max_timeout(), {}};
    const std::uint64_t id = connection->state().id;
    const Result<Reply> reply = co_await query_slots(*connection, cancellation);
    if (!reply.has_value()) {
      if (reply.error().code == Errc::timed_out && !attempt.dial) on_result(attempt, reply.error());
      co_return;
    }
    std::optional<SlotMap> map = slot_map(reply.value());
    if (!map) co_return;
    if (topology_.is_ours(*map)) {
      on_result(attempt, *std::move(map));
    } else {
      refresher_.connections_.retire(attempt.node, id);
    }
  }

  Task<void> ask_on_new_connection(Attempt& attempt) {
    attempt.dial = refresher_.connections_.dial(attempt.node, loop_.now() + std::max(timeout_, min_request_time));
    Broadcast::Listener ended(loop_, attempt.dial->ended);
    while (!attempt.dial->map) co_await ended.wait();
    if (has_succeeded_) co_return;
    on_result(attempt, *attempt.dial->map);
    if (has_succeeded_) connect_time_ = loop_.now() - attempt.begun;
  }

  void on_result(Attempt& attempt, Result<SlotMap> map) {
    if (has_succeeded_) return;
    if (map.has_value()) {
      fill_in_hosts(map.value(), attempt.node);
      attempt.error = topology_.on_map(attempt.node, std::move(map).value(), vote_);
    } else {
      attempt.error = map.error();
    }
    has_succeeded_ = !attempt.error;
    progress_.set();
  }

  // Returns whether this node has been asked before, and has not replied to the latest request.
  bool is_slow(const ServerConfig& node) const {
    const auto is_to_node = [&](const Attempt& each) { return same_address(each.node, node); };
    const auto latest = std::ranges::find_last_if(attempts_, is_to_node).begin();
    return latest != attempts_.end() && (!latest->error || latest->error->code == Errc::timed_out);
  }

  Task<void> wait_for(const Attempt& attempt, Millis timeout) {
    const Deadline until = attempt.begun + timeout;
    while (!has_succeeded_ && !attempt.error && loop_.now() < until) co_await progress_.wait(until);
  }

  Error error_of(const Attempt& attempt) const {
    if (attempt.error) return *attempt.error;
    if (loop_.cached_now() < attempt.begun + timeout_) return {};
    const std::string_view step = attempt.dial ? attempt.dial->dialer.step() : "its open connection is silent";
    return {Errc::timed_out,
            fmt::format("{} did not send its slots in time, so nothing was executed: {}", attempt.node.display, step)};
  }

  SlotRefresher& refresher_;
  Loop& loop_;
  ClusterTopology& topology_;
  Millis timeout_{};
  SeedVote vote_;
  bool uses_new_connections_{false};
  bool has_succeeded_{false};
  std::optional<LeaseClock::duration> connect_time_;
  std::deque<Attempt> attempts_;
  std::vector<const Attempt*> pass_;  // the attempts of the current pass
  Signal progress_;
  TaskGroup requests_;  // declared last, because its tasks use the other members
};

SlotRefresher::SlotRefresher(Loop& loop, ClusterTopology& topology,
                             MapConnections::FindForCommands find_for_commands) noexcept
    : loop_(loop),
      topology_(topology),
      connections_(loop, topology, std::move(find_for_commands)),
      first_timeout_(min_fetch_timeout) {}

void SlotRefresher::start() {
  wants_confirmation_ = true;
  start_unconfirmed();
}

void SlotRefresher::start_unconfirmed() {
  if (task_.empty()) task_.spawn(run());
}

void SlotRefresher::on_cluster_down() {
  connections_.on_cluster_down();
  start();
}

void SlotRefresher::start_anew() {
  const bool is_confirmed = topology_.confirmed_at() > loop_.cached_now() - min_confirmation_delay;
  if (topology_.is_known() && !is_confirmed) wants_new_connections_ = true;
  start();
}

// The Clients spread these connections over all nodes, since the primaries need their time for a failover. But any node
// may be outdated, so its map is never adopted. If it differs from ours, the owners of slots are asked.
Task<void> SlotRefresher::confirm_later() {
  const Deadline begun = loop_.now();
  const auto delay = min_confirmation_delay + loop_.random_below(max_confirmation_delay - min_confirmation_delay);
  co_await loop_.sleep_until(begun + delay);
  if (topology_.confirmed_at() >= begun) co_return;
  const std::vector<ServerConfig> nodes = topology_.sources().nodes;
  const ServerConfig& node = nodes[loop_.random() % nodes.size()];
  const bool agrees = co_await connections_.confirms(node, loop_.now() + std::max(first_timeout_, min_request_time));
  if (agrees) {
    topology_.on_confirmed(loop_.cached_now());
  } else {
    start_anew();
  }
}

Millis SlotRefresher::max_timeout() const noexcept { return std::max(max_fetch_timeout, max_timeout_.get()); }

Task<std::optional<Error>> SlotRefresher::refresh(const Cancellation& cancellation) {
  allow(cancellation);
  Broadcast::Listener finished(loop_, finished_);
  start_anew();
  const bool done = co_await finished.wait(cancellation);
  const std::string& cluster = topology_.seeds().display;
  if (cancellation.stop.stop_requested()) {
    co_return Error{
        Errc::cancelled,
        fmt::format("a stop was requested while {} was asked which node has the key; nothing was executed", cluster)};
  }
  if (error_.code) co_return error_;
  if (done) co_return std::nullopt;
  co_return Error{Errc::timed_out,
                  fmt::format("timed out looking up the key's node in {}; nothing was executed", cluster)};
}

Task<void> SlotRefresher::run() {
  do {
    const Deadline start = backoff_.schedule(loop_);
    co_await loop_.sleep_until(start);
    std::optional<Error> error = co_await fetch_from_any();
    error_ = std::move(error).value_or(Error{});
    finished_.notify_all();
  } while (wants_new_connections_ && !error_.code);
}

// Asks one node after another until one sends an acceptable slot map. If some have timed out, it makes another pass
// with a longer timeout.
Task<std::optional<Error>> SlotRefresher::fetch_from_any() {
  ClusterTopology::Sources sources = topology_.sources();
  const std::span<ServerConfig> nodes(sources.nodes);
  if (nodes.empty()) co_return Error{Errc::connect_failed, "no node of the cluster has a usable address"};
  const bool first_map = !topology_.is_known();
  const bool wants_confirmation = std::exchange(wants_confirmation_, false);
  if (!first_map && !wants_new_connections_) {
    connections_.put_connected_first(nodes.first(sources.owner_count));
    if (wants_confirmation && confirmation_.empty()) confirmation_.spawn(confirm_later());
  }
  Millis timeout = first_timeout_;
  Search search(*this);
  // Callers that give up meanwhile report error_. Only the first pass updates it, since an unfinished later pass would
  // cover fewer nodes.
  const auto publish_errors = [&] {
    Error so_far = search.error();
    if (timeout == first_timeout_ && so_far.code) error_ = std::move(so_far);
  };
  // Whether the previous pass got no map of our cluster, while most of the URL's nodes agreed on another one. All nodes
  // may have been replaced, and waiting ever longer for each former one in turn would take minutes. So they get one
  // last pass, side by side and with the longest timeout, on both new and open connections.
  bool is_outvoted = false;
  for (;;) {
    search.begin_pass(timeout);
    const Millis timeout_per_node = first_map || is_outvoted ? vote_stagger : timeout;
    for (const ServerConfig& node : nodes) {
      if (std::exchange(wants_new_connections_, false)) search.use_new_connections();
      co_await search.ask(node, timeout_per_node);
      if (search.has_succeeded()) break;
      publish_errors();
    }
    co_await search.finish_pass();
    if (const auto took = search.connect_time())
      first_timeout_ = std::clamp(std::chrono::ceil<Millis>(2 * *took), min_fetch_timeout, max_timeout());
    if (search.has_succeeded()) co_return std::nullopt;
    publish_errors();

    const bool has_rival = !first_map && search.vote().majority() != nullptr;
    const bool may_wait_longer = has_rival || timeout < max_timeout();
    const bool last = is_outvoted || !search.has_slow_node() || !may_wait_longer;
    const SeedVote::Ballot* winner = nullptr;
    if (first_map) {
      winner = search.vote().unopposed(/*more_may_reply=*/!last);
    } else if (last) {
      // No node of the cluster that we knew has sent a map. If most of the URL's nodes agree on another cluster, then
      // the cluster was set up anew. A new process would use the new cluster, so this process must use it too.
      winner = search.vote().majority();
    }
    if (winner != nullptr) {
      topology_.adopt(winner->seed, winner->map);
      co_return std::nullopt;
    }
    if (last) co_return search.error();

    timeout *= 2;
    // Callers are waiting for the first map, so after one short pass each node gets all the time that they allow.
    if (first_map) timeout = std::max(timeout, max_timeout_.get());
    is_outvoted = has_rival;
    if (is_outvoted) {
      timeout = max_timeout();
      search.use_new_connections();
    }
  }
}

}  // namespace redlease::inline v0::detail
