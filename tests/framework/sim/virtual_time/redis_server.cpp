// Implements RedisServer for tests in virtual time. It runs a simulated server instead of a child process.
#include "redlease/testing/redis_server.hpp"

#include <fmt/core.h>

#include <set>
#include <stdexcept>

#include "framework/sim/server/node.hpp"
#include "testing/sockets.hpp"
#include "testing/temp_dir.hpp"

namespace redlease::inline v0 {
namespace {

constexpr std::chrono::milliseconds start_time{5};
constexpr std::chrono::seconds loading_time{1};

// The ports of all existing servers. A server that is down does not listen, but no new server may take its port.
std::set<std::uint16_t>& reserved_ports() {
  static auto* const ports = new std::set<std::uint16_t>;
  return *ports;
}

std::uint16_t unused_port() {
  std::uint16_t port = detail::free_port();
  while (reserved_ports().contains(port)) port = detail::free_port();
  return port;
}

// Ends the program if a client sends a command that the simulated server does not support. With only an error reply, a
// test could pass for the wrong reason.
void reject_if_not_simulated(std::string_view, std::span<const std::string_view> words, std::string_view reply) {
  if (words[0] == "SENTINEL") return;  // a real server that is no sentinel does not know this command either
  if (reply.starts_with("-ERR unknown command") || reply.starts_with("-ERR not simulated")) {
    throw std::logic_error(fmt::format("add it to the simulated server, or run the test in real time: {}", reply));
  }
}

}  // namespace

class RedisServer::Process {
 public:
  explicit Process(const std::vector<std::string>& config)
      : node(sim::Host::add("127.0.0.1"), unused_port(), config, socket_path) {
    node.observer = reject_if_not_simulated;
  }

  void restart(sim::Duration loading) {
    std::this_thread::sleep_for(start_time);
    node.follow(nullptr);  // a real server forgets a REPLICAOF command when it restarts
    node.restart(sim::Node::Data::lost, loading);
    node.redis().apply(saved);
  }

  const detail::TempDir dir;
  const std::string socket_path{dir.path() + "/redis.sock"};
  sim::Node node;
  sim::Changes saved;
};

RedisServer::RedisServer(const RedisServerOptions& options) : process_(std::make_unique<Process>(options.config)) {
  if (!options.program.empty() || !options.arguments.empty()) {
    throw std::invalid_argument("a simulated RedisServer has no program or arguments. Use sim::Deployment");
  }
  reserved_ports().insert(port());
  std::this_thread::sleep_for(start_time);
}

RedisServer::~RedisServer() { reserved_ports().erase(port()); }

std::string RedisServer::url() const { return fmt::format("redis://{}", process_->node.address()); }
std::string RedisServer::unix_url() const {
  detail::ServerAddress address;
  address.path = socket_path();
  return address.url();
}
std::uint16_t RedisServer::port() const noexcept { return process_->node.port(); }
std::string RedisServer::socket_path() const { return process_->socket_path; }
const std::string& RedisServer::dir() const noexcept { return process_->dir.path(); }
int RedisServer::pid() const noexcept { return process_->node.is_up() ? process_->node.host().pid() : -1; }
std::string RedisServer::log() const { return "a simulated server has no log"; }

void RedisServer::pause() {
  if (!process_->node.is_up()) throw std::logic_error("redlease::RedisServer: the server is down");
  process_->node.host().pause();
}
void RedisServer::resume() { process_->node.host().resume(); }
void RedisServer::kill() {
  sim::Node& node = process_->node;
  if (node.is_up() && node.redis().setting("appendonly") == "yes") return shut_down();
  node.kill();
}

void RedisServer::shut_down() {
  sim::Node& node = process_->node;
  if (node.is_up()) process_->saved = node.redis().snapshot();
  node.kill();
}

void RedisServer::restart() {
  kill();
  process_->saved = {};
  process_->restart({});
}

void RedisServer::restart_with_data(Await await) {
  shut_down();
  process_->restart(await == Await::answer ? loading_time : sim::Duration::zero());
}

}  // namespace redlease::inline v0
