#include "redlease/detail/route/cluster/slot_refresher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

// The time that one node gets to send the slot map starts at the minimum. While nodes time out, it grows to the
// maximum, or further if a caller allows more.
constexpr Millis min_fetch_timeout{300};
constexpr Millis max_fetch_timeout{2'400};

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

Task<Result<SlotMap>> fetch_map(Loop& loop, const ServerConfig& node, Deadline deadline) {
  const Cancellation cancellation{deadline, {}};
  ServerConfig only_for_slots = node;
  only_for_slots.checks_eviction = false;  // otherwise each refresh would ask for the eviction policy
  Dialer dialer(loop, std::move(only_for_slots));
  const Opened opened = co_await dialer.open(cancellation);
  if (!opened.has_value()) co_return opened.error();
  Result<SlotMap> map = co_await read_slot_map(*opened.value(), cancellation);
  if (!map.has_value()) co_return std::move(map);
  for (auto& listed : map.value().nodes) {
    if (listed.second.host.empty()) listed.second.host = node.host;
  }
  co_return std::move(map);
}

}  // namespace

Task<Result<SlotMap>> read_slot_map(Connection& connection, const Cancellation& cancellation) {
  const auto encode = [](Encoder& out) { out.command({"CLUSTER", "SLOTS"}); };
  connection.reader().raise_size_limits();
  const auto replies = co_await connection.call(encode, cancellation);
  if (!replies.has_value()) co_return replies.error();
  connection.reader().restore_size_limits();

  const Reply& reply = replies.value().front();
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

SlotRefresher::SlotRefresher(Loop& loop, ClusterTopology& topology) noexcept
    : loop_(loop), topology_(topology), first_timeout_(min_fetch_timeout) {}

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
  const bool first_map = !topology_.is_known();
  const auto max_timeout = [this] { return std::max(max_fetch_timeout, max_timeout_.get()); };
  Millis timeout = first_timeout_;
  for (;;) {
    SeedVote vote(topology_.seeds().cluster);
    std::optional<Error> all;
    bool slow = false;
    for (const ServerConfig& node : nodes) {
      const Deadline begun = loop_.now();
      Result<SlotMap> map = co_await fetch_map(loop_, node, begun + timeout);
      std::optional<Error> error = map.has_value() ? topology_.on_map(node, std::move(map).value(), vote) : map.error();
      if (!error) {
        first_timeout_ =
            std::clamp(std::chrono::ceil<Millis>(2 * (loop_.now() - begun)), min_fetch_timeout, max_timeout());
        co_return std::nullopt;
      }
      slow = slow || error->code == Errc::timed_out;
      if (all) {
        all->detail += fmt::format("; {}", error->detail);
        // If any node's error is temporary, the combined error is too, so that waiters keep trying.
        if (!is_final(error->code)) all->code = error->code;
      } else {
        all = std::move(error);
      }
      // Callers that give up meanwhile report error_. Only the first pass updates it, since an unfinished later pass
      // would cover fewer nodes.
      if (timeout == first_timeout_) error_ = *all;
    }

    const bool last = !slow || timeout >= max_timeout();
    const SeedVote::Ballot* winner = nullptr;
    if (first_map) {
      winner = vote.unopposed(/*more_may_reply=*/!last);
    } else if (last) {
      // No node of the cluster that we knew has sent a map. If most of the URL's nodes agree on another cluster, then
      // the cluster was set up anew. A new process would use the new cluster, so this process must use it too.
      winner = vote.majority();
    }
    if (winner != nullptr) {
      topology_.adopt(winner->seed, winner->map);
      co_return std::nullopt;
    }
    if (last) co_return all.value_or(Error{Errc::connect_failed, "no node of the cluster has a usable address"});

    timeout *= 2;
    // Callers are waiting for the first map, so after one short pass each node gets all the time that they allow.
    if (first_map) timeout = std::max(timeout, max_timeout_.get());
  }
}

}  // namespace redlease::inline v0::detail
