#pragma once
// Drivers of several lock libraries, each in a process of its own, that contend for one key until the test kills them.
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
  std::vector<std::string> command;  ///< to which port, key and ttl are added
};

class Contenders {
 public:
  Contenders(std::vector<Contender>, unsigned seed, Millis ttl);

  /// Waits until somebody says that he is inside, and stops him for up to one and a half times the ttl, or kills him.
  /// For `redlease run` it kills the tool, never the command. Whether it did something.
  bool pause_or_kill_holder();

  /// All that they wrote.
  std::string output() const;
  /// By name, how often they were inside.
  std::map<std::string, int> sections(const std::map<pid_t, int>& by_process) const;
  /// Who ended although nobody killed him, and what he said; empty if all go on.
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
