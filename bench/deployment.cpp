#include "deployment.hpp"

#include "cluster_node.hpp"

namespace bench {
namespace {

constexpr std::size_t cluster_slots = 16'384;

void keep_busy(const std::stop_token& stop, Connection connection, Millis command_time) {
  const std::string command = encode({"DEBUG", "SLEEP", fmt::to_string(in_seconds(command_time))});
  // Each command is sent while the previous one runs. If it were sent after the reply, the server would be free until
  // this thread is scheduled, and so its capacity would rise with the load on the machine.
  connection.send(command);
  while (!stop.stop_requested()) {
    std::this_thread::sleep_for(command_time / 2);
    connection.send(command);
    connection.receive();
  }
}

}  // namespace

Deployment::Deployment(Topology topology) : topology_(topology) {
  std::vector<std::string> config{"enable-debug-command yes"};
  if (topology == Topology::cluster) config = cluster_node(config);
  const std::size_t count = topology == Topology::single ? 1 : 3;
  while (servers_.size() < count) servers_.emplace_back(config);
  if (topology == Topology::cluster) form_cluster();
}

void Deployment::form_cluster() {
  for (std::size_t i = 0; i < shards(); ++i) {
    Connection node(servers_[i].socket_path());
    const std::size_t first = i * cluster_slots / shards(), last = (i + 1) * cluster_slots / shards() - 1;
    node.call({"CLUSTER", "ADDSLOTSRANGE", fmt::to_string(first), fmt::to_string(last)});
    for (std::size_t j = 0; j < i; ++j) node.call({"CLUSTER", "MEET", "127.0.0.1", fmt::to_string(servers_[j].port())});
  }
  const auto deadline = redlease::deadline_in(30s);
  for (const RedisServer& server : servers_) {
    Connection node(server.socket_path());
    while (!std::string_view(node.call({"CLUSTER", "INFO"})->str).starts_with("cluster_state:ok")) {
      require(redlease::LeaseClock::now() < deadline, "the cluster does not come up");
      std::this_thread::sleep_for(20ms);
    }
  }
}

std::string Deployment::url() const {
  if (topology_ == Topology::single) return servers_[0].url();
  if (topology_ == Topology::cluster) return fmt::format("redis+cluster://127.0.0.1:{}", servers_[0].port());
  return fmt::format("quorum:{},{},{}", servers_[0].url(), servers_[1].url(), servers_[2].url());
}

void Deployment::stall(Millis duration) {
  for (RedisServer& server : servers_) server.pause();
  std::this_thread::sleep_for(duration);
  for (RedisServer& server : servers_) server.resume();
}

double Deployment::bytes_received() const {
  double bytes = 0;
  for (const RedisServer& server : servers_) bytes += Connection(server.socket_path()).info("total_net_input_bytes:");
  return bytes;
}

NoisyNeighbour::NoisyNeighbour(const Deployment& deployment, Millis command_time) {
  for (const RedisServer& server : deployment.servers()) {
    threads_.emplace_back(keep_busy, Connection(server.socket_path()), command_time);
  }
}

}  // namespace bench
