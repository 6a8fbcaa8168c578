#pragma once
#include <deque>

#include "framework/sim/kernel/network.hpp"

namespace redlease::sim {

/// How long a server takes for its work. By default it takes no time.
struct Capacity {
  bool operator==(const Capacity&) const = default;

  Duration per_command{0}, per_byte{0};
  /// The duration of a slow command that some other client runs in every turn of the server's event loop.
  Duration slow_command_per_turn{0};
};

/// Counts what clients have sent to a server.
struct Usage {
  std::uint64_t connections{0}, commands{0}, bytes{0};
  std::uint64_t eval_commands{0};  ///< the number of EVAL commands, not counting EVALSHA
};

/// Models the timing of a Redis server's event loop. In each turn, it reads once from each connection that was readable
/// when the turn began, and it writes all replies at the end of the turn. So a slow command delays all clients, and
/// limits how much each connection can send per second.
class ServerLoop {
 public:
  static constexpr std::size_t max_read = std::size_t{16} * 1024;

  /// The sockets' callbacks must count their commands and bytes in `usage`, from which the loop computes how long the
  /// work takes. Kill the host before destroying the loop, so that the loop's timers are dropped.
  ServerLoop(Host& host, const Capacity& capacity, const Usage& usage)
      : host_(host), capacity_(capacity), usage_(usage) {}

  void on_readable(const std::shared_ptr<Socket>&);
  void send(const std::shared_ptr<Socket>&, std::string_view bytes);
  void close(const std::shared_ptr<Socket>&);

 private:
  void begin_turn();
  void read_next();
  void end_turn();

  Host& host_;
  const Capacity& capacity_;
  const Usage& usage_;
  bool in_turn_{false};
  std::deque<std::shared_ptr<Socket>> this_turn_, next_turn_;
  std::vector<std::pair<std::shared_ptr<Socket>, std::string>> output_;
};

}  // namespace redlease::sim
