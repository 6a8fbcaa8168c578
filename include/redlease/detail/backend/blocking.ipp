#include "redlease/detail/backend/blocking.hpp"

#include <mutex>
#include <optional>
#include <utility>

#include "redlease/detail/route/cluster/slot_refresher.hpp"
#include "redlease/detail/route/sentinel/sentinel_query.hpp"
#include "redlease/detail/route/sentinel/sentinels.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr const char* blocking_thread_name = "redlease-io";

std::unique_ptr<Dialer> make_dialer(Loop& loop, const ServerConfig& server) {
  if (server.sentinels.empty()) return std::make_unique<Dialer>(loop, server);
  return std::make_unique<PrimaryDialer>(loop, std::make_shared<Sentinels>(loop, server));
}

Task<std::optional<Error>> refresh_once(Loop& loop, ClusterTopology& topology, const Cancellation& cancellation) {
  const auto no_connection = [](const ServerConfig&) -> Connection* { return nullptr; };
  SlotRefresher refresher(loop, topology, no_connection);
  co_return co_await refresher.refresh(cancellation);
}

}  // namespace

struct BlockingConnection::State {
  State(const ServerConfig& server, ReplySize size) : reply_size(size), dialer(make_dialer(loop, server)) {}

  const ReplySize reply_size;
  Loop loop{blocking_thread_name};
  std::unique_ptr<Dialer> dialer;
  std::unique_ptr<Connection> connection;
};

BlockingConnection::BlockingConnection(const ServerConfig& server, ReplySize reply_size)
    : state_(std::make_unique<State>(server, reply_size)) {}

BlockingConnection::~BlockingConnection() {
  state_->loop.stop();
  const std::scoped_lock lock(state_->loop);
  state_->connection.reset();
  state_->dialer.reset();
}

Result<std::string> BlockingConnection::open(const Cancellation& cancellation) {
  if (!is_open()) {
    Opened opened = state_->loop.run([&] { return state_->dialer->open(cancellation); });
    if (!opened.has_value()) return opened.error();
    const std::scoped_lock lock(state_->loop);
    state_->connection = std::move(opened).value();
    if (state_->reply_size == ReplySize::large) state_->connection->reader().raise_size_limits();
  }
  return state_->connection->server();
}

bool BlockingConnection::is_open() const noexcept {
  const std::scoped_lock lock(state_->loop);
  return state_->connection && !state_->connection->is_retired();
}

void BlockingConnection::close() noexcept {
  const std::scoped_lock lock(state_->loop);
  state_->connection.reset();
}

Result<std::vector<Reply>> BlockingConnection::call(FunctionRef<void(Encoder&)> encode,
                                                    const Cancellation& cancellation) {
  if (const auto opened = open(cancellation); !opened.has_value()) return opened.error();
  auto replies = state_->loop.run([&] { return state_->connection->call(encode, cancellation); });
  if (!replies.has_value()) close();
  return replies;
}

Result<std::vector<ServerConfig>> resolve_endpoint(const ServerConfig& server, const Cancellation& cancellation) {
  Loop loop(blocking_thread_name);
  return loop.run([&] { return resolve_sentinels(loop, server, cancellation); });
}

Result<std::vector<ServerConfig>> cluster_primaries(const ServerConfig& seeds, const Cancellation& cancellation) {
  ClusterTopology topology(seeds);
  Loop loop(blocking_thread_name);
  if (auto error = loop.run([&] { return refresh_once(loop, topology, cancellation); })) return *std::move(error);
  std::vector<ServerConfig> primaries;
  for (const ClusterTopology::Member* owner : topology.owners()) {
    if (owner->endpoint.port == 0) return no_address(owner->endpoint.host);
    primaries.push_back(owner->endpoint);
  }
  return primaries;
}

}  // namespace redlease::inline v0::detail
