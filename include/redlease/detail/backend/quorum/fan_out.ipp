#include "redlease/detail/backend/quorum/fan_out.hpp"

#include <bit>

#include <algorithm>
#include <utility>

#include "redlease/detail/backend/quorum/quorum_dialer.hpp"
#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis max_connect_wait{100};

}  // namespace

QuorumServers::QuorumServers(Loop& on, QuorumNodes& of, NodeConfig config) : loop(on), nodes(of) {
  config.link.on_progress = [this] { wake_next(); };
  for (std::size_t i = 0; i < nodes.size(); ++i)
    routers_.push_back(std::make_unique<SingleRouter>(std::make_unique<QuorumDialer>(loop, nodes, i), config));
}

Task<void> QuorumServers::connect(const Cancellation& cancellation) {
  const Deadline now = loop.cached_now();
  if (now >= cancellation.deadline || cancellation.stop.stop_requested()) co_return;
  nodes.recheck_duplicates(now);
  ServerSet connecting = 0;
  for (std::size_t i = 0; i < size(); ++i) {
    Link& link = routers_[i]->node.commands;
    if (link.connection() != nullptr) continue;
    link.reconnect(cancellation.deadline);
    connecting |= only(i);
  }
  // To wait for a connection, we submit an empty request, which completes as soon as a connection takes it.
  const auto nothing = [](Encoder&) {};
  for (std::size_t i = 0; i < size(); ++i) {
    Link& link = routers_[i]->node.commands;
    if ((connecting & only(i)) == 0 || link.last_error().code) continue;
    const Cancellation brief{
        std::min(link.attempt_starts_at() + max_connect_wait, now + (cancellation.deadline - now) / 4),
        cancellation.stop};
    if (loop.expired(brief)) continue;
    // The empty request gets the call's full deadline, although we wait for it only briefly. If the request expired,
    // the Link would conclude that its attempt to connect hangs, and start another attempt.
    Response ignored;
    Request probe(loop, nothing, cancellation.deadline, ignored);
    link.submit(probe, Link::Priority::release);
    co_await probe.wait(brief);
  }
}

bool QuorumServers::is_skipped(std::size_t server) noexcept {
  const auto is_connected = [](const auto& router) { return router->node.commands.connection() != nullptr; };
  const bool has_failed = routers_[server]->node.commands.last_error().code && !is_connected(routers_[server]);
  if (!has_failed) return false;
  return static_cast<std::size_t>(std::ranges::count_if(routers_, is_connected)) >= majority_of(size());
}

std::size_t QuorumServers::count_links(bool (Link::*predicate)() const noexcept) noexcept {
  return static_cast<std::size_t>(std::ranges::count_if(routers_, [predicate](const auto& router) {
    Link& link = router->node.commands;
    return link.open_connection() != nullptr && (link.*predicate)();
  }));
}

std::int64_t QuorumServers::server_time() noexcept {
  std::array<std::int64_t, max_nodes> times;
  std::size_t known = 0;
  const Deadline now = loop.now();
  for (const auto& router : routers_) {
    Connection* const connection = router->node.commands.connection();
    if (connection == nullptr) continue;
    if (const auto time = connection->state().clock.upper_bound(now)) times[known++] = *time;
  }
  if (known == 0) return 0;
  std::nth_element(times.begin(), times.begin() + known / 2, times.begin() + known);
  return times[known / 2];
}

FanOut::FanOut(QuorumServers& servers, const Command& command, Cancellation cancellation)
    : servers_(servers),
      command_(command),
      cancellation_(std::move(cancellation)),
      results_(servers.size()),
      changed_(servers.loop) {}

void FanOut::send(std::size_t server, Encode encode, Link::Priority priority) {
  REDLEASE_ASSERT(server < servers_.size() && !is_pending(server));
  tasks_.spawn(run(server, encode, priority));
}

void FanOut::send_all(Encode encode, ServerSet servers) {
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if ((servers & only(i)) != 0) send(i, encode);
  }
}

Task<void> FanOut::run(std::size_t server, Encode encode, Link::Priority priority) {
  // A server loses its vote if two URLs of the quorum lead to it. We learn that only by connecting, so the check is
  // made when the request is encoded, by which time the server is connected.
  const auto encode_if_it_votes = [&](Encoder& out) {
    out.refusal = servers_.nodes.no_vote(server);
    if (!out.refusal) encode(out, server);
    if (out.replies == 0) return;
    connections_[server] = out.connection.id;
    unanswered_ |= only(server);
    refused_after_ = std::max(refused_after_, out.refused_after);
  };
  Command command = command_;
  command.encode = encode_if_it_votes;
  command.priority = priority;
  results_[server].index = server;
  Execution& result = results_[server];
  running_ |= only(server);
  if (servers_.is_skipped(server)) {
    result = {};
    result.error = servers_[server].node.commands.last_error();
  } else {
    Execution execution;
    co_await execute(servers_[server], command, cancellation_, execution);
    result = std::move(execution);
  }
  running_ &= ~only(server);

  if (result.delivery != Delivery::in_doubt) unanswered_ &= ~only(server);
  if (result.was_received()) servers_.nodes.on_alive(server, result.sent_at);
  const bool silent = result.delivery == Delivery::in_doubt &&
                      (result.error.code == Errc::timed_out || result.error.code == Errc::cancelled);
  if (!silent) finished_ |= only(server);
  changed_.set();
}

Task<FanOut::Result*> FanOut::next(Deadline until) {
  while (finished_ == 0 && running_ != 0) {
    const bool changed = co_await changed_.wait(until);
    if (!changed) break;
  }
  if (finished_ == 0) co_return nullptr;
  const auto server = static_cast<std::size_t>(std::countr_zero(finished_));
  finished_ &= ~only(server);
  co_return &results_[server];
}

void FanOut::cancel() noexcept {
  tasks_.cancel();
  running_ = 0;
}

}  // namespace redlease::inline v0::detail
