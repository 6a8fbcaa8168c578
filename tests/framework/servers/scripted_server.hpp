#pragma once
#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "framework/test_kit.hpp"
#include "raw_reply.hpp"
#include "testing/event_loop.hpp"

namespace redlease::inline v0 {

/// At the end of a reply: close the connection behind it.
inline constexpr std::string_view hang_up{"\0hang up", 8};

/// A server in this process that says what a test wants said. Thread-safe.
class ScriptedServer {
 public:
  using Command = std::vector<std::string>;
  /// The raw bytes to send; empty: no reply. A script's result gets its request ID. Called on the server's thread, so
  /// it must not ask the server.
  using Script = std::function<std::string(const Command&)>;

  explicit ScriptedServer(Script);
  ~ScriptedServer();
  ScriptedServer(const ScriptedServer&) = delete;
  ScriptedServer& operator=(const ScriptedServer&) = delete;

  const ServerAddress& address() const { return address_; }
  std::string url() const { return address_.url(); }
  std::uint16_t port() const { return address_.port; }

  std::vector<Command> commands() const;  ///< all that came, on whichever connection
  std::size_t connections() const;        ///< ever taken

 private:
  struct Peer {
    TestFd fd;
    RawReader reader;
    std::deque<std::string> request_ids{};
    bool gone{};
  };
  void handle();
  void serve(Peer&);
  void reply(Peer&, const Command&);

  const Script script_;
  ServerAddress address_;
  TestFd listener_;
  std::vector<Peer> peers_;
  std::size_t connections_{};
  std::vector<Command> commands_;
  mutable detail::EventLoop loop_;  // last: its thread uses all of the above
};

/// Turns a real server's reply into what a Script must return to pass it on. With this, a test can act between two
/// requests of a client.
std::string relayed(const ScriptedServer::Command&, RawReply);

}  // namespace redlease::inline v0
