#include "redlease/detail/route/cluster/slot_refresher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/resp/server_errors.hpp"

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

Error not_in_a_cluster(const Connection& connection, std::string_view command, std::string_view reply) {
  return {Errc::unsupported,
          fmt::format("{} answered {} with {}; nothing was executed. If it is not a cluster node, use a redis:// URL",
                      connection.server(), command, reply)};
}

// This is the fallback if the user may not run CLUSTER SLOTS. HELLO needs no permission, and tells whether the server
// is in a cluster, though not in which.
Task<Result<SlotMap>> check_cluster_mode(Connection& connection, const Cancellation& cancellation) {
  const auto encode = [](Encoder& out) { out.command({"HELLO", "2"}); };
  const auto replies = co_await connection.call(encode, cancellation);
  if (!replies.has_value()) co_return replies.error();
  const std::string_view mode = replies.value().front().field("mode");
  if (mode == "cluster") co_return SlotMap{};
  if (!mode.empty()) co_return not_in_a_cluster(connection, "HELLO", "a mode other than cluster");
  co_return Error{Errc::denied,
                  fmt::format("{} refuses CLUSTER SLOTS and HELLO; nothing was executed. Allow +cluster|slots",
                              connection.server())};
}

// A node may list an empty host, which stands for the host at which we have reached that node.
void fill_in_hosts(SlotMap& map, const ServerConfig& from) {
  for (auto& listed : map.nodes) {
    if (listed.second.host.empty()) listed.second.host = from.host;
  }
}

Task<Result<SlotMap>> fetch_map(Dialer& dialer, Deadline deadline) {
  const Cancellation cancellation{deadline, {}};
  const Opened opened = co_await dialer.open(cancellation);
  if (!opened.has_value()) co_return opened.error();
  Result<SlotMap> map = co_await read_slot_map(*opened.value(), cancellation);
  if (map.has_value()) fill_in_hosts(map.value(), dialer.endpoint());
  co_return std::move(map);
}

}  // namespace

Task<Result<SlotMap>> read_slot_map(Connection& connection, const Cancellation& cancellation) {
  const Reply reply = std::exchange(connection.slots_reply(), {});
  const std::string& server = connection.server();
  std::optional<SlotMap> map = slot_map(reply);
  if (map && !map->ranges.empty()) co_return *std::move(map);
  // A node that lists no slots has left the cluster, or has not joined it yet.
  if (map)
    co_return Error{Errc::not_ready, fmt::format("{} knows no node that has slots; nothing was executed", server)};
  if (!reply.is_error())
    co_return Error{Errc::bad_reply, fmt::format("{} did not answer CLUSTER SLOTS with slots", server)};

  const std::string_view refusal = quotable(reply.text);
  const Errc code = classify(refusal).code;
  if (code == Errc::not_ready)
    co_return Error{code, fmt::format("{} answered {}; nothing was executed", server, refusal)};
  if (code != Errc::denied) co_return not_in_a_cluster(connection, "CLUSTER SLOTS", refusal);
  co_return co_await check_cluster_mode(connection, cancellation);
}

Task<void> probe_member(Link& link, ClusterTopology& topology, ClusterTopology::Member& member, Deadline deadline) {
  Connection* const connection = link.connection(/*for_idempotent_request=*/true);
  if (connection == nullptr) co_return;
  connection->reader().raise_size_limits();
  const auto encode = [](Encoder& out) { out.command({"CLUSTER", "SLOTS"}); };
  const Cancellation cancellation{deadline, {}};
  const Response response = co_await link.call(encode, Link::Priority::release, cancellation);
  std::optional<SlotMap> map = slot_map(response.reply);
  if (!map || map->ranges.empty() || topology.check_member(member.endpoint, *map)) co_return;
  member.confirmed_at = link.loop().cached_now();
  // If the node was replaced, its map may be our only way to learn that its successors are in our cluster.
  fill_in_hosts(*map, member.endpoint);
  topology.adopt(member.endpoint, *std::move(map));
}

// The requests of one refresh. They are hedged: a request goes on after the refresh has turned to the next node, and
// the first acceptable map wins. A node that is merely far away looks like a hung one at first, and if its request were
// cancelled, so would be those to all other nodes.
class SlotRefresher::Search {
 public:
  Search(Loop& loop, ClusterTopology& topology)
      : loop_(loop), topology_(topology), vote_(topology.seeds().cluster), progress_(loop) {}

  // Begins a pass over the nodes, in which each counts as slow after `timeout`.
  void begin_pass(Millis timeout) {
    timeout_ = timeout;
    vote_ = SeedVote(topology_.seeds().cluster);
    pass_.clear();
  }

  // Asks the node for its map, and waits for up to `timeout`.
  Task<void> ask(const ServerConfig& node, Millis timeout) {
    ServerConfig only_for_slots = node;
    only_for_slots.checks_eviction = false;  // otherwise each refresh would ask for the eviction policy
    Attempt& attempt = attempts_.emplace_back(loop_, std::move(only_for_slots));
    pass_.push_back(&attempt);
    requests_.spawn(run(attempt));
    return wait_for(attempt, timeout);
  }

  // Waits until each node of this pass has replied or counts as slow.
  Task<void> finish_pass() {
    for (const Attempt* const attempt : pass_) co_await wait_for(*attempt, timeout_);
  }

  // Once the topology has accepted a map, this says how long its request took.
  std::optional<LeaseClock::duration> success() const noexcept { return success_; }
  const SeedVote& vote() const noexcept { return vote_; }

  bool has_slow_node() const {
    return std::ranges::any_of(pass_, [this](const Attempt* each) { return error_of(*each).code == Errc::timed_out; });
  }

  // Returns whether a slow node has shown on another connection during this search that it is in our cluster. A
  // firewall may drop only new connections, and the node is then still in use.
  bool has_slow_node_in_use() const {
    return std::ranges::any_of(pass_, [this](const Attempt* each) {
      const bool is_slow = error_of(*each).code == Errc::timed_out;
      return is_slow && topology_.is_confirmed_since(each->dialer.endpoint(), attempts_.front().begun);
    });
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
    Attempt(Loop& loop, ServerConfig node) : dialer(loop, std::move(node)), begun(loop.now()) {}

    Dialer dialer;
    const Deadline begun;
    std::optional<Error> error;
  };

  Task<void> run(Attempt& attempt) {
    const Deadline deadline = attempt.begun + std::max(timeout_, min_request_time);
    Result<SlotMap> map = co_await fetch_map(attempt.dialer, deadline);
    if (success_) co_return;
    if (map.has_value()) {
      attempt.error = topology_.on_map(attempt.dialer.endpoint(), std::move(map).value(), vote_);
    } else {
      attempt.error = map.error();
    }
    if (!attempt.error) success_ = loop_.now() - attempt.begun;
    progress_.set();
  }

  Task<void> wait_for(const Attempt& attempt, Millis timeout) {
    const Deadline until = attempt.begun + timeout;
    while (!success_ && !attempt.error && loop_.now() < until) co_await progress_.wait(until);
  }

  Error error_of(const Attempt& attempt) const {
    if (attempt.error) return *attempt.error;
    if (loop_.cached_now() < attempt.begun + timeout_) return {};
    return {Errc::timed_out, fmt::format("{} did not send its slots in time, so nothing was executed: {}",
                                         attempt.dialer.server(), attempt.dialer.step())};
  }

  Loop& loop_;
  ClusterTopology& topology_;
  Millis timeout_{};
  SeedVote vote_;
  std::optional<LeaseClock::duration> success_;
  std::deque<Attempt> attempts_;
  std::vector<const Attempt*> pass_;  // the attempts of the current pass
  Signal progress_;
  TaskGroup requests_;  // declared last, because its tasks use the other members
};

SlotRefresher::SlotRefresher(Loop& loop, ClusterTopology& topology, StartProbes start_probes) noexcept
    : loop_(loop), topology_(topology), start_probes_(std::move(start_probes)), first_timeout_(min_fetch_timeout) {}

void SlotRefresher::start() {
  if (task_.empty()) task_.spawn(run());
}

Task<std::optional<Error>> SlotRefresher::refresh(const Cancellation& cancellation) {
  allow(cancellation);
  Broadcast::Listener finished(loop_, finished_);
  start();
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
  const Deadline start = backoff_.schedule(loop_);
  co_await loop_.sleep_until(start);
  std::optional<Error> error = co_await fetch_from_any();
  error_ = std::move(error).value_or(Error{});
  finished_.notify_all();
}

// Asks one node after another until one sends an acceptable slot map. If some have timed out, it makes another pass
// with a longer timeout.
Task<std::optional<Error>> SlotRefresher::fetch_from_any() {
  const std::vector<ServerConfig> nodes = topology_.sources();
  if (nodes.empty()) co_return Error{Errc::connect_failed, "no node of the cluster has a usable address"};
  const bool first_map = !topology_.is_known();
  const auto max_timeout = [this] { return std::max(max_fetch_timeout, max_timeout_.get()); };
  Millis timeout = first_timeout_;
  Search search(loop_, topology_);
  // Callers that give up meanwhile report error_. Only the first pass updates it, since an unfinished later pass would
  // cover fewer nodes.
  const auto publish_errors = [&] {
    Error so_far = search.error();
    if (timeout == first_timeout_ && so_far.code) error_ = std::move(so_far);
  };
  // Whether the previous pass got no map of our cluster, while most of the URL's nodes agreed on another one. All nodes
  // may have been replaced, and waiting ever longer for each former one in turn would take minutes. So they get one
  // last pass, side by side and with the longest timeout, while the open connections are probed.
  bool is_outvoted = false;
  for (;;) {
    search.begin_pass(timeout);
    const Millis timeout_per_node = first_map || is_outvoted ? vote_stagger : timeout;
    for (const ServerConfig& node : nodes) {
      co_await search.ask(node, timeout_per_node);
      if (search.success()) break;
      publish_errors();
    }
    co_await search.finish_pass();
    if (const auto took = search.success()) {
      first_timeout_ = std::clamp(std::chrono::ceil<Millis>(2 * *took), min_fetch_timeout, max_timeout());
      co_return std::nullopt;
    }
    publish_errors();

    const bool has_rival = !first_map && search.vote().majority() != nullptr;
    const bool may_wait_longer = has_rival || timeout < max_timeout();
    const bool last = is_outvoted || !search.has_slow_node() || !may_wait_longer;
    const SeedVote::Ballot* winner = nullptr;
    if (first_map) {
      winner = search.vote().unopposed(/*more_may_reply=*/!last);
    } else if (last && !search.has_slow_node_in_use()) {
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
      start_probes_(loop_.now() + timeout);
    }
  }
}

}  // namespace redlease::inline v0::detail
