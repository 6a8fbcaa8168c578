#pragma once
// Provides the fixture for the tests of `redlease run`. Each test has its own server. The commands under test are shell
// scripts that record their process ids, and the signals that they receive, in files.
#include <gtest/gtest.h>
#include <signal.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "framework/servers/raw_client.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::testing_support {

inline std::vector<pid_t> processes() {
  std::vector<pid_t> out;
  for (const auto& entry : std::filesystem::directory_iterator("/proc")) {
    const std::string name = entry.path().filename();
    if (name.find_first_not_of("0123456789") == name.npos) out.push_back(std::stoi(name));
  }
  return out;
}

// Returns true if the process no longer exists, not even as a zombie.
inline bool is_gone(pid_t pid) { return ::kill(pid, 0) != 0 && errno == ESRCH; }

// Returns the content of /proc/<process>/<what>, or an empty string if the process is gone.
inline std::string read_proc_file(pid_t process, const std::string& what) {
  std::ifstream in("/proc/" + std::to_string(process) + "/" + what, std::ios::binary);
  std::ostringstream out;
  out << in.rdbuf();  // does not throw if the process ends during the read
  return out.str();
}

// Returns true if the process is gone or is a zombie. Zombies count because the process that adopts the killed tool's
// children may take a while to reap them. A process also looks like a zombie if only its main thread has exited.
inline bool dead(pid_t process) {
  const std::string status = read_proc_file(process, "status");
  return status.empty() || (status.contains("\nState:\tZ") && status.contains("\nThreads:\t1\n"));
}

inline pid_t parent_of(pid_t process) {
  const std::string status = read_proc_file(process, "status");
  const auto at = status.find("\nPPid:\t");
  return at == status.npos ? 0 : std::stoi(status.substr(at + 7));
}

// Expects that a timing-sensitive scenario succeeds. `run` returns a description of what went wrong, or an empty
// string. The tool kills a command only 1 % of the ttl before its lease ends, and a busy machine can stall for longer.
// So a failed run is repeated with twice the ttl, until the ttl is at least a minute.
inline void expect_on_time(Millis ttl, const std::function<std::string(Millis)>& run) {
  std::string fault = run(ttl);
  while (!fault.empty() && ttl < Millis(60'000)) fault = run(ttl *= 2);
  EXPECT_EQ(fault, "");
}

class ToolRun : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  // Returns the arguments for `run nightly <options> -- <command>`.
  static Words run_arguments(const Words& options, const Words& command) {
    Words out{"run", "nightly"};
    out.insert(out.end(), options.begin(), options.end());
    out.emplace_back("--");
    out.insert(out.end(), command.begin(), command.end());
    return out;
  }
  ToolSetup with_server(ToolSetup setup) const {
    setup.url = server_.unix_url();
    setup.env.emplace("D", server_.dir());
    return setup;
  }
  ToolResult run(const Words& command, const Words& options = {}, const ToolSetup& setup = {}) const {
    return run_tool(run_arguments(options, command), with_server(setup));
  }
  // Runs a shell script under the lease "nightly". The script can write files to the directory $D.
  ToolResult script(const std::string& text, const Words& options = {}, const ToolSetup& setup = {}) const {
    return run({"sh", "-c", text}, options, setup);
  }

  std::string path_of(const std::string& name) const { return server_.dir() + "/" + name; }
  std::string file_content(const std::string& name) const {
    std::ifstream in(path_of(name), std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  bool file_exists(const std::string& name) const { return ::access(path_of(name).c_str(), F_OK) == 0; }
  // Waits until a script has written a process id to this file, and returns the id. Returns 0 after `limit`.
  pid_t pid_in(const std::string& name, Millis limit = Millis(10'000)) const {
    const bool written = eventually([&] { return file_content(name).ends_with('\n'); }, limit);
    return written ? std::stoi(file_content(name)) : 0;
  }

  // Waits for the next renewal of the lease "nightly". Returns false if none comes within 10 s.
  bool is_renewed() {
    auto before = raw_.pttl("nightly");
    return eventually(
        [&] {
          const auto now = raw_.pttl("nightly");
          return now > std::exchange(before, now);
        },
        10s);
  }

  RedisServer server_;
  RawClient raw_{server_.unix_url()};
};

// Starts the script `text` under `redlease run`, and waits until it has written a process id to $D/pid. Declares the
// variable `tool`, and `child` for that id.
// NOLINTBEGIN(bugprone-macro-parentheses): options may be {}
#define REDLEASE_RUNNING(tool, options, text)                             \
  Tool tool(run_arguments(options, {"sh", "-c", text}), with_server({})); \
  const pid_t child = pid_in("pid");                                      \
  ASSERT_GT(child, 0) << tool.err()
// NOLINTEND(bugprone-macro-parentheses)

}  // namespace redlease::testing_support
