#include "redlease/detail/route/cluster/slot_query.hpp"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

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

Task<Result<Reply>> query_slots(Connection& connection, const Cancellation& cancellation) {
  connection.reader().raise_size_limits();
  const auto encode = [](Encoder& out) { out.command({"CLUSTER", "SLOTS"}); };
  auto replies = co_await connection.call(encode, cancellation);
  if (!replies.has_value()) co_return replies.error();
  co_return std::move(replies.value().front());
}

void fill_in_hosts(SlotMap& map, const ServerConfig& from) {
  for (auto& listed : map.nodes) {
    if (listed.second.host.empty()) listed.second.host = from.host;
  }
}

}  // namespace redlease::inline v0::detail
