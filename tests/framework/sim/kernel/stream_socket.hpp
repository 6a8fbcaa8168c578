#pragma once
#include <deque>
#include <optional>
#include <span>

#include "network.hpp"

namespace redlease::sim::kernel {

inline bool is_loopback(const std::string& ip) { return ip.starts_with("127.") || ip == "::1"; }

struct Address {
  std::string text() const;
  bool operator==(const Address&) const = default;

  /// An IP address or the path of a unix socket. If it is empty, the host's current IP address is used.
  std::string name{};
  std::uint16_t port{0};
  bool is_unix{false};
};

/// A TCP or unix socket that behaves as on Linux. No member function blocks. Instead, a thread waits in the scheduler,
/// with the socket's pointer as the channel. Errors are returned as negative error numbers.
class StreamSocket final : public Socket, public std::enable_shared_from_this<StreamSocket> {
 public:
  static std::shared_ptr<StreamSocket> open(Host&);
  static void close_all(const Host&, Host::Peers);

  Host& host() const override { return host_; }
  std::string address() const override { return local().text(); }
  std::string peer_address() const override { return remote_.text(); }
  std::shared_ptr<Socket> peer() const override { return peer_.lock(); }
  void send(std::string_view bytes) override;
  void close() override;
  bool dispatch(std::size_t max_bytes) override;
  void cut(Cut, std::size_t after_bytes) override;
  void stall(Duration duration) override { stalled_until_ = now() + duration; }

  Address local() const;
  const Address& remote() const { return remote_; }
  bool is_connected() const { return state_ == State::connected; }
  int bind(const Address&);
  void listen(int max_backlog, OnAccept = {});
  std::shared_ptr<StreamSocket> accept();  ///< returns null if no connection is pending
  void connect(const Address&);            ///< poll_events() and take_error() report the outcome
  long write(std::string_view);
  long read(std::span<char>, bool peek);
  void shutdown(int how);
  int poll_events() const;
  int take_error();

  bool reset_on_close{false};

 private:
  static constexpr std::chrono::minutes keepalive_time{1};
  enum class State : std::uint8_t { fresh, listening, connecting, connected, failed, closed };
  struct Packet {
    enum class Kind : std::uint8_t { syn_ack, data, fin, rst };
    Kind kind;
    Duration arrival;
    std::string bytes;
  };

  StreamSocket(Host& host, std::uint64_t id) : host_(host), id_(id) {}
  static StreamSocket* bound_to(const Address&);
  Duration latency() const;
  std::size_t send_space() const;
  std::string take_received(std::size_t size);
  void send_syn(int attempt);
  void on_syn_arrived();
  void transmit(Packet::Kind, std::string_view bytes = {});
  void deliver_due();
  void deliver(Packet);
  void receive(const Packet&);
  void on_cut(Cut);
  void fail(int error);
  void notify();
  void run_callbacks();

  Host& host_;
  const std::uint64_t id_;
  State state_{State::fresh};
  Address local_, remote_;
  bool bound_{false};
  std::deque<std::shared_ptr<StreamSocket>> backlog_;
  int max_backlog_{0};
  OnAccept on_accept_;
  bool uses_callbacks_{false}, callbacks_due_{false};

  std::weak_ptr<StreamSocket> peer_;
  const Host* peer_host_{nullptr};
  std::string received_;
  bool read_closed_{false}, write_closed_{false};
  int error_{0};
  std::deque<Packet> in_flight_;
  std::size_t bytes_in_flight_{0};
  bool timer_set_{false};

  Duration stalled_until_{0};
  bool silent_{false};
  std::optional<Cut> cut_;
  std::size_t bytes_until_cut_{0};
};

}  // namespace redlease::sim::kernel
