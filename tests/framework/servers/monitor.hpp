#pragma once
#include <condition_variable>
#include <exception>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "raw_client.hpp"

namespace redlease::inline v0 {

struct MonitorLine {
  std::string line;  ///< the whole line, as the server wrote it
  int db{};
  std::string client;  ///< "127.0.0.1:port", "unix:path", or "lua" for a command that a script ran
  std::vector<std::string> argv;

  /// Returns the command's name in upper case. MONITOR shows it in whichever case the client used.
  std::string name() const;
  bool by_script() const { return client == "lua"; }
};

/// Parses one line of MONITOR's output. Throws std::runtime_error if the line has another format.
MonitorLine parse_monitor_line(std::string line);

/// Uses MONITOR to record which commands a server receives, from whom and in which order. MONITOR does not show
/// administrative commands, such as CONFIG. Use a Monitor from one thread only.
class Monitor {
 public:
  explicit Monitor(const ServerAddress&, const std::string& password = "");
  ~Monitor();
  Monitor(const Monitor&) = delete;
  Monitor& operator=(const Monitor&) = delete;

  /// Waits until every command that the server has answered so far is recorded. Throws std::runtime_error if the server
  /// is gone.
  void sync();
  /// Calls sync(), and returns the commands that were recorded since the last clear().
  std::vector<MonitorLine> lines();
  /// Like lines(), but returns only the names of the commands that scripts have run.
  std::vector<std::string> script_commands();
  /// Calls sync(), and discards the recorded commands.
  void clear();

 private:
  void collect();

  RawClient watcher_;
  RawClient marker_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string awaited_;  // the marker that sync() waits for; cleared when it arrives
  std::vector<MonitorLine> lines_;
  std::exception_ptr failure_;
  bool stopping_{};
  std::jthread thread_;  // declared last, because the thread uses all other members
};

}  // namespace redlease::inline v0
