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

/// Append this to a reply to make the ScriptedServer close the connection after sending the reply.
inline constexpr std::string_view hang_up{"\0hang up", 8};

/// A fake Redis server in this process, whose replies come from a function that the test supplies. It is thread-safe.
class ScriptedServer {
 public:
  using Command = std::vector<std::string>;
  /// Returns the raw bytes of the reply to a command, or an empty string for no reply. The server adds the request ID
  /// to the result of a Lua script. This function runs on the server's thread, so it must not call the server.
  using Script = std::function<std::string(const Command&)>;

  explicit ScriptedServer(Script);
  ~ScriptedServer();
  ScriptedServer(const ScriptedServer&) = delete;
  ScriptedServer& operator=(const ScriptedServer&) = delete;

  const ServerAddress& address() const { return address_; }
  std::string url() const { return address_.url(); }
  std::uint16_t port() const { return address_.port; }

  std::vector<Command> commands() const;  ///< returns all commands received so far, on any connection
  std::size_t connections() const;        ///< returns how many connections have been accepted so far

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
  mutable detail::EventLoop loop_;  // declared last, because its thread uses all other members
};

/// Converts a real server's reply into the bytes that a Script must return to forward it. A ScriptedServer can thus act
/// as a proxy, which lets a test do something between two requests of a client.
std::string relayed(const ScriptedServer::Command&, RawReply);

}  // namespace redlease::inline v0
