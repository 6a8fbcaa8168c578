#include "cluster_node.hpp"

#include <string>

#include <fmt/format.h>
#include "../../base/immortal.hpp"
#include "../../wire/server_errors.hpp"
#include "../redis/redis_node.hpp"
#include "cluster_nodes.hpp"

namespace redlease::inline v0::detail {

namespace {

class RedirectionCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "redlease redirection"; }
  std::string message(int) const override { return "another node has the key, or will have it soon"; }
};

Error not_in_a_cluster(const Connection& connection, std::string_view command, std::string_view reply) {
  return {Errc::unsupported,
          fmt::format(
              "{} answered {} with {}; nothing was executed. If it is no cluster node, its URL begins with redis://",
              connection.server(), command, reply)};
}

// HELLO needs no permission. It tells whether the server is in a cluster, but not in which.
std::optional<Error> check_cluster_mode(Connection& connection, const Limits& limits) {
  std::string& frame = connection.frame();
  append_command(frame, {"HELLO", "2"});
  if (connection.call(frame, limits) != Delivery::answered) return connection.error();
  const Reply& fields = connection.reply();
  for (std::size_t i = 0; i + 1 < fields.elements; i += 2) {
    if (fields.items[i].text != "mode") continue;
    if (fields.items[i + 1].text == "cluster") return std::nullopt;
    return not_in_a_cluster(connection, "HELLO", "a mode other than cluster");
  }
  return Error{Errc::denied,
               fmt::format("{} refuses CLUSTER SLOTS and HELLO; nothing was executed. Allow +cluster|slots",
                           connection.server())};
}

}  // namespace

Result<SlotMap> read_slot_map(Connection& connection, const Limits& limits) {
  std::string& frame = connection.frame();
  append_command(frame, {"CLUSTER", "SLOTS"});
  connection.raise_reply_limits();
  if (connection.call(frame, limits) != Delivery::answered) return connection.error();
  std::optional<SlotMap> map = slot_map(connection.reply());
  const std::string refusal(connection.reply().is_error() ? quotable(connection.reply().text) : "");
  connection.restore_reply_limits();
  const std::string& server = connection.server();
  if (map && !map->ranges.empty()) return *std::move(map);
  // It has left the cluster, or not joined it yet.
  if (map) return Error{Errc::not_ready, fmt::format("{} knows no node that has slots; nothing was executed", server)};
  if (refusal.empty()) return Error{Errc::bad_reply, fmt::format("{} did not answer CLUSTER SLOTS with slots", server)};
  const Errc code = classify(refusal).code;
  if (code == Errc::not_ready) return Error{code, fmt::format("{} answered {}; nothing was executed", server, refusal)};
  if (code != Errc::denied) return not_in_a_cluster(connection, "CLUSTER SLOTS", refusal);
  if (auto error = check_cluster_mode(connection, limits)) return *std::move(error);
  return SlotMap{};
}

std::error_code RedirectionCode::code() const noexcept {
  return {static_cast<int>(kind) + 1 + static_cast<int>(node) * 8, immortal<RedirectionCategory>()};
}

std::optional<RedirectionCode> RedirectionCode::of(const std::error_code& code) noexcept {
  if (code.category() != immortal<RedirectionCategory>() || code.value() <= 0) return std::nullopt;
  return RedirectionCode{static_cast<Redirection::Kind>(code.value() % 8 - 1),
                         static_cast<std::size_t>(code.value() / 8)};
}

ClusterNode::ClusterNode(ClusterNodes& all, std::size_t number, const Endpoint& endpoint, const ClusterTerms& terms)
    : all_(all),
      number_(number),
      endpoint_(endpoint),
      store_(endpoint, terms.max_connections, terms.observer, *terms.clock, terms.max_inboxes, terms.acks,
             terms.on_disk, terms.retention),
      asking_(endpoint, terms.max_connections, terms.observer, *terms.clock, terms.max_inboxes, terms.acks,
              terms.on_disk, terms.retention) {
  store_.node().dialer().join(*this, Asking::no);
  asking_.node().dialer().join(*this, Asking::yes);
}

std::error_code ClusterNode::redirection(std::string_view error_text) {
  const auto redirection = redirection_in(error_text);
  return redirection ? all_.saw(*this, *redirection) : std::error_code();
}

std::stop_source ClusterNode::primary() {
  const MutexLock lock(mutex_);
  if (primary_.stop_requested()) primary_ = std::stop_source();  // it is needed again
  return primary_;
}

std::optional<Error> ClusterNode::address_error() const {
  if (endpoint_.port != 0) return std::nullopt;
  return no_address(endpoint_.host);
}

// Any node of the cluster will do: one that does not have a slot redirects its requests.
std::optional<Error> ClusterNode::verify(Connection& connection, const Limits& limits) {
  const Result<SlotMap> map = read_slot_map(connection, limits);
  if (connection.broken()) return connection.error();
  if (!map.has_value()) {
    const Error& error = map.error();
    if (error.code == Errc::timed_out || error.code == Errc::cancelled) return error;
    // With this code, callers read the map again and retry.
    return Error{
        Errc::connect_failed,
        fmt::format("the server at a node's address did not prove that it is in the cluster: {}", error.detail)};
  }
  if (auto error = all_.check_member(endpoint_, map.value(), limits)) return error;
  verified_ = true;
  return std::nullopt;
}

// Another server at this address may have another password, certificate or protocol. Such an error is final only if
// the rest of the cluster fails too, or if the node has slots and has never worked.
Error ClusterNode::on_connect_error(Error error, const Limits& limits) {
  const bool not_ready = error.code == Errc::not_ready;  // also a login that is refused while credentials rotate
  if ((is_passing(error.code) && !not_ready) || error.code == Errc::resolve_failed) return error;
  if (!all_.refresh(*this, limits)) return error;
  if (!all_.has_slots(*this) || (verified_ && !not_ready)) error.code = Errc::connect_failed;
  return error;
}

void ClusterNode::retire() noexcept {
  const auto copy = [this] {
    const MutexLock lock(mutex_);
    return primary_;
  };
  copy().request_stop();  // without the mutex, since it calls functions
  for (RedisStore* const store : {&store_, &asking_}) store->node().close_idle();
}

bool ClusterNode::retired() noexcept {
  const MutexLock lock(mutex_);
  return primary_.stop_requested();
}

}  // namespace redlease::inline v0::detail
