#pragma once
// Runs the drivers of several lock libraries, each in a process of its own. They contend for one key until the test
// kills them.
#include <sys/types.h>

#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "framework/process/children.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

struct Contender {
  std::string name;
  std::vector<std::string> command;  ///< the port, the key and the ttl are appended to it
};

class Contenders {
 public:
  Contenders(std::vector<Contender>, unsigned seed, Millis ttl);

  /// Waits until a contender logs that it holds the lock. Then it either pauses that process for up to 1.5 times the
  /// ttl, or kills it. For `redlease run` it kills the tool, never the command. Returns false if it found no holder.
  bool pause_or_kill_holder();

  /// Returns the complete lines of the log that all contenders append to.
  std::string output() const;
  /// Returns how often each library held the lock, by adding up the counts of its processes.
  std::map<std::string, int> hold_counts(const std::map<pid_t, int>& by_process) const;
  /// Returns the name and the output of each contender that has exited by itself, or nothing if all still run.
  std::string unexpected_exits() const;
  int pauses() const { return pauses_; }
  int kills() const { return kills_; }

 private:
  struct Runner {
    Contender who;
    std::unique_ptr<Children> process{};
  };
  void start(std::size_t which);
  std::string file(const std::string& name) const { return server_.dir() + "/" + name; }

  RedisServer server_;
  const Millis ttl_;
  std::minstd_rand random_;
  std::vector<Runner> runners_;
  std::map<pid_t, std::string> names_;
  int pauses_{0}, kills_{0};
};

}  // namespace redlease::inline v0
