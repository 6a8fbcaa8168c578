// Implements the addresses and partitions of the simulated network, and the opening and closing of connections.
#include "network.hpp"

#include <fmt/core.h>
#include <sys/socket.h>

#include <cerrno>
#include <ranges>
#include <set>
#include <stdexcept>

#include "scheduler.hpp"
#include "stream_socket.hpp"

namespace redlease::sim {
namespace {

struct Network {
  std::map<std::uint64_t, std::shared_ptr<kernel::StreamSocket>> sockets;  // all open sockets, by id
  std::uint64_t last_id{0};
  std::set<std::string> socket_files;
  std::map<std::pair<const Host*, const Host*>, int> blocks;
  std::map<std::string, DnsRecord> names{{"localhost", {"127.0.0.1"}}};
  ConnectObserver on_connect;
};

Network& network() {
  static auto* const instance = new Network;
  return *instance;
}

std::uint16_t ephemeral_port(std::uint64_t socket_id) {
  return static_cast<std::uint16_t>(32'768 + socket_id % 28'000);
}

const Host* host_at(const kernel::Address& address) {
  if (address.is_unix || kernel::is_loopback(address.name)) return kernel::hosts().front();
  for (const Host* host : kernel::hosts()) {
    if (host->ip == address.name) return host;
  }
  return nullptr;
}

std::shared_ptr<Socket> listen_on(Host& host, const kernel::Address& address, OnAccept on_accept) {
  auto listener = kernel::StreamSocket::open(host);
  if (listener->bind(address) != 0) throw std::runtime_error(fmt::format("{} is in use", listener->address()));
  listener->listen(SOMAXCONN, std::move(on_accept));
  return listener;
}

}  // namespace

std::shared_ptr<Socket> listen(Host& host, std::uint16_t port, OnAccept on_accept) {
  return listen_on(host, {.port = port}, std::move(on_accept));
}

std::shared_ptr<Socket> listen(Host& host, const std::string& unix_path, OnAccept on_accept) {
  return listen_on(host, {.name = unix_path, .is_unix = true}, std::move(on_accept));
}

std::vector<std::shared_ptr<Socket>> connections(const Host& host) {
  std::vector<std::shared_ptr<Socket>> found;
  for (const auto& [id, socket] : network().sockets) {
    if (&socket->host() == &host && socket->is_connected()) found.push_back(socket);
  }
  return found;
}

void observe_connects(ConnectObserver observer) { network().on_connect = std::move(observer); }

void block(const Host& from, const Host& to) { ++network().blocks[{&from, &to}]; }
void unblock(const Host& from, const Host& to) {
  if (--network().blocks[{&from, &to}] <= 0) network().blocks.erase({&from, &to});
}
bool is_blocked(const Host& from, const Host& to) { return network().blocks.contains({&from, &to}); }

DnsRecord& dns(const std::string& name) { return network().names[name]; }

namespace kernel {

std::string Address::text() const { return is_unix ? name : fmt::format("{}:{}", name, port); }

std::shared_ptr<StreamSocket> StreamSocket::open(Host& host) {
  const std::uint64_t id = ++network().last_id;
  return network().sockets[id] = std::shared_ptr<StreamSocket>(new StreamSocket(host, id));
}

Address StreamSocket::local() const {
  return local_.name.empty() && !local_.is_unix ? Address{host_.ip, local_.port} : local_;
}

StreamSocket* StreamSocket::bound_to(const Address& address) {
  for (const auto& [id, socket] : network().sockets) {
    if (socket->bound_ && socket->local() == address) return socket.get();
  }
  return nullptr;
}

int StreamSocket::bind(const Address& address) {
  local_ = address;
  if (address.is_unix) {
    network().socket_files.insert(address.name);
  } else if (address.port == 0) {
    local_.port = ephemeral_port(id_);
  }
  bound_ = bound_to(local()) == nullptr;
  return bound_ ? 0 : -EADDRINUSE;
}

void StreamSocket::listen(int max_backlog, OnAccept on_accept) {
  max_backlog_ = max_backlog;
  state_ = State::listening;
  uses_callbacks_ = on_accept != nullptr;
  on_accept_ = std::move(on_accept);
}

std::shared_ptr<StreamSocket> StreamSocket::accept() {
  if (backlog_.empty()) return nullptr;
  auto accepted = std::move(backlog_.front());
  backlog_.pop_front();
  return accepted;
}

void StreamSocket::connect(const Address& address) {
  if (network().on_connect) network().on_connect(host_, address.text());
  state_ = State::connecting;
  remote_ = address;
  local_ = address.is_unix ? Address{.is_unix = true} : Address{host_.ip, ephemeral_port(id_)};
  if (address.is_unix && !network().socket_files.contains(address.name)) return fail(ENOENT);
  send_syn(0);
}

void StreamSocket::send_syn(int attempt) {
  constexpr int max_attempts = 7;
  if (state_ != State::connecting) return;
  if (attempt == max_attempts) return fail(ETIMEDOUT);
  const StreamSocket* const listener = bound_to(remote_);
  peer_host_ = listener != nullptr ? &listener->host_ : host_at(remote_);
  const bool full = listener != nullptr && std::ssize(listener->backlog_) > listener->max_backlog_;
  if (full && remote_.is_unix) return fail(EAGAIN);
  if (full || peer_host_ == nullptr || is_blocked(host_, *peer_host_) || is_blocked(*peer_host_, host_)) {
    return after(std::chrono::seconds(1 << attempt),
                 [self = shared_from_this(), attempt] { self->send_syn(attempt + 1); });
  }
  const Duration delay = latency();
  if (delay == Duration::zero()) return on_syn_arrived();
  after(delay, [self = shared_from_this()] { self->on_syn_arrived(); });
}

void StreamSocket::on_syn_arrived() {
  if (state_ != State::connecting) return;
  StreamSocket* const listener = bound_to(remote_);
  if (listener == nullptr || listener->state_ != State::listening) return fail(ECONNREFUSED);
  const auto accepted = listener->backlog_.emplace_back(open(listener->host_));
  accepted->state_ = State::connected;
  accepted->local_ = remote_;
  accepted->remote_ = local_;
  accepted->peer_ = weak_from_this();
  accepted->peer_host_ = &host_;
  peer_ = accepted;
  peer_host_ = &accepted->host_;
  accepted->transmit(Packet::Kind::syn_ack);
  listener->notify();
}

void StreamSocket::close() {
  if (state_ == State::closed) return;
  const bool half_open = state_ == State::connecting && !peer_.expired();
  if (half_open || (is_connected() && (reset_on_close || !received_.empty()))) {
    transmit(Packet::Kind::rst);
  } else {
    shutdown(SHUT_WR);
  }
  state_ = State::closed;
  while (const auto waiting = accept()) {
    waiting->reset_on_close = true;
    waiting->close();
  }
  // The callbacks may hold pointers to this socket, so they must be cleared for it to be freed. That is deferred,
  // because one of them may be running now.
  after({}, [self = shared_from_this()] {
    self->on_bytes = nullptr;
    self->on_close = self->on_readable = nullptr;
  });
  network().sockets.erase(id_);
}

void StreamSocket::close_all(const Host& host, Host::Peers peers) {
  const auto sockets = network().sockets;
  // The newest sockets are closed first. A listener resets the connections in its backlog when it closes, and after a
  // power failure they must have been silenced by then.
  for (const auto& open : sockets | std::views::values | std::views::reverse) {
    StreamSocket& socket = *open;
    if (&socket.host_ != &host) continue;
    if (peers == Host::Peers::unaware) {
      socket.silent_ = true;
      if (const auto other = socket.peer_.lock()) after(keepalive_time, [other] { other->fail(ECONNRESET); });
    }
    socket.close();
  }
}

}  // namespace kernel
}  // namespace redlease::sim
