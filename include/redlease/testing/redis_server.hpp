#pragma once
// RedisServer, with which a test starts, pauses and kills a real server of its own.
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "redlease/export.hpp"

namespace redlease::inline v0 {

/// How a RedisServer is started.
struct REDLEASE_ABI_TAG RedisServerOptions {
  /// Lines for the end of redis.conf, where they override others: `requirepass secret`.
  std::vector<std::string> config{};
  /// The server's program, as a name on PATH or a path. By default it is what the environment variable
  /// REDLEASE_TEST_SERVER says, else `redis-server`, else `valkey-server`. A value with several words is taken as the
  /// command line of a wrapper, which must start the server with exec.
  std::string program{};
  /// Arguments for the server's command line, after the configuration file, such as `--sentinel`.
  std::vector<std::string> arguments{};
};

/// For tests: a private Redis or Valkey server, on a port of 127.0.0.1 and on a unix socket. It has a temporary folder
/// of its own and saves nothing unless asked. Link `redlease::testing`.
///
///     redlease::RedisServer server;
///     redlease::Client client{server.url()};
///
/// The constructor returns when the server replies. It throws std::runtime_error if the server cannot be started. The
/// message then says what to do, or quotes the end of the server's log.
///
/// The destructor kills the server and removes the folder. If the process ends in any other way, SIGKILL included, the
/// kernel kills the server, and the folder stays. The kernel does so as well when the thread that last started the
/// server ends: start it on a thread that lives as long as the test. Not thread-safe.
///
/// RedisServer installs no signal handler. The server is a child process in a process group of its own, so Ctrl+C does
/// not reach it. Your process gets SIGCHLD when the server ends. Do not collect the server's exit status with wait().
class RedisServer {
 public:
  explicit RedisServer(const RedisServerOptions& = {});  ///< starts the server, and waits until it replies
  /// Starts the server with these lines added to redis.conf: `RedisServer server{{"requirepass secret"}}`.
  template <std::size_t count>  // takes an array, since `{}` would convert to a vector as well as to the options
  explicit RedisServer(const std::string (&config)[count])
      : RedisServer(RedisServerOptions{.config = {config, config + count}}) {}
  /// Starts the server with the lines of this vector added to redis.conf.
  template <std::same_as<std::vector<std::string>> Lines>
  explicit RedisServer(const Lines& config) : RedisServer(RedisServerOptions{.config = config}) {}
  ~RedisServer();
  RedisServer(const RedisServer&) = delete;
  RedisServer& operator=(const RedisServer&) = delete;

  std::string url() const;                  ///< redis://127.0.0.1:port. It stays the same when the server is restarted
  std::string unix_url() const;             ///< the URL of the server's Unix socket
  std::uint16_t port() const noexcept;      ///< its TCP port: from 20000 to 32000, unless the options set one
  std::string socket_path() const;          ///< the path of the server's Unix socket
  const std::string& dir() const noexcept;  ///< its folder, also for a test's own files: removed at the end
  int pid() const noexcept;                 ///< the server's process ID, or -1 while it is down for any reason
  std::string log() const;                  ///< all that the server has logged until now

  /// Stops the process as it is (SIGSTOP): a server that hangs. Connections are still accepted, by the kernel. Throws
  /// std::logic_error if the server is down.
  void pause();
  /// Lets a paused server go on (SIGCONT), so that it answers the requests that came meanwhile. Nothing happens if it
  /// is down.
  void resume();
  /// Crashes the server with SIGKILL, so that it loses what it has not saved. Nothing happens if it is down.
  void kill();
  /// Ends the server with SIGTERM. It saves its data first. Nothing happens if it is down.
  void shut_down();

  /// What restart_with_data() waits for before it returns.
  enum class Await : bool {
    answer,  ///< it replies, even if only with LOADING
    loaded,  ///< it has loaded its data
  };
  /// Kills the server if it is up, and starts it again without data. Only the data files with the default names are
  /// deleted, so if the test has configured other file names, the data stays.
  void restart();
  /// Shuts the server down if it is up, and starts it again with what it had saved.
  void restart_with_data(Await = Await::loaded);

 private:
  class Process;
  std::unique_ptr<Process> process_;
};

}  // namespace redlease::inline v0
