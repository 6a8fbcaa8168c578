#pragma once
// Measures work that runs in several processes.
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <memory>

#include "harness.hpp"

namespace bench {

// A value that forked processes share.
template <class T>
std::shared_ptr<T> map_shared() {
  void* memory = ::mmap(nullptr, sizeof(T), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  require(memory != MAP_FAILED, "mmap failed");
  return {new (memory) T{}, [](T* value) { ::munmap(value, sizeof(T)); }};
}

// Runs `work`, which never returns, in `count` processes.
inline void measure_processes(State& state, std::size_t count, const std::function<void(Tally&)>& work) {
  const auto tally = map_shared<Tally>();
  std::vector<pid_t> children(count);
  for (pid_t& child : children) {
    child = ::fork();
    require(child >= 0, "fork failed");
    if (child > 0) continue;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    work(*tally);
    ::_exit(1);
  }
  measure_rate(state, *tally);
  for (const pid_t child : children) {
    int status = 0;
    ::kill(child, SIGKILL);
    require(::waitpid(child, &status, 0) == child && WTERMSIG(status) == SIGKILL, "a process ended early");
  }
}

}  // namespace bench
