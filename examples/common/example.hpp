#pragma once
// Helpers that several examples share: they find the server's URL, check a condition, and start a second process.
#include <spawn.h>
#include <sys/types.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <print>
#include <string>
#include <vector>

inline std::string server_url() {
  const char* url = std::getenv("REDLEASE_URL");
  if (url != nullptr) return url;
  std::println(stderr, "REDLEASE_URL is not set. examples/common/with_server runs a program with a server of its own.");
  std::exit(1);
}

inline void expect(bool truth, const char* what) {
  if (truth) return;
  std::println(stderr, "not as it should be: {}", what);
  std::exit(1);
}

// Starts this program again as a child process, with these arguments.
inline pid_t spawn_self(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "/proc/self/exe");
  std::vector<char*> argv;
  argv.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  std::fflush(stdout);
  pid_t pid = -1;
  expect(::posix_spawn(&pid, argv[0], nullptr, nullptr, argv.data(), environ) == 0, "a second process starts");
  return pid;
}
