#include "children.hpp"

#include <dlfcn.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <string>

#include "framework/test_kit.hpp"
#include "sanitized.hpp"

namespace redlease::inline v0 {
namespace {

[[noreturn]] void run_child(const std::function<void(int)>& fn, int index, pid_t parent) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(1);
  int status = 0;
  try {
    fn(index);
  } catch (const std::exception& e) {
    std::fprintf(stderr, "child %d: %s\n", index, e.what());
    status = 1;
  } catch (...) {
    std::fprintf(stderr, "child %d threw what is no std::exception\n", index);
    status = 1;
  }
#ifdef REDLEASE_THREAD_SANITIZED
  // The child does not destroy its Clients, so nobody joins their threads that have exited when idle. ThreadSanitizer
  // would report those as leaked in _exit(), so we make the system call directly.
  ::syscall(SYS_exit_group, status);
#endif
  ::_exit(status);
}

// Returns whether all other threads of this process are sleeping.
bool others_sleep() {
  const std::string self = std::to_string(::gettid());
  const std::filesystem::directory_iterator tasks("/proc/self/task");
  return std::all_of(begin(tasks), end(tasks), [&](const auto& task) {
    std::string stat;
    std::getline(std::ifstream(task.path() / "stat"), stat);  // "17 (name) S ...", or nothing if the thread has ended
    const auto state = stat.rfind(") ");
    return task.path().filename() == self || state == std::string::npos || stat[state + 2] == 'S';
  });
}

}  // namespace

Children::Children(int count, const std::function<void(int)>& fn) {
  // Flush now, or every child would inherit the buffered output and could write it again.
  std::fflush(nullptr);
  const pid_t parent = ::getpid();
  for (int i = 0; i < count; ++i) {
    // AddressSanitizer's allocator has locks that fork() may not release. If another thread is
    // allocating during the fork, the child deadlocks, so we wait until the other threads sleep. dlsym() detects the
    // programs that are linked with the sanitizer but not compiled with it (see tests/asan.cmake).
    if (sanitized || ::dlsym(RTLD_DEFAULT, "__asan_init") != nullptr) eventually(others_sleep, Millis(1'000));
    const pid_t pid = ::fork();
    if (pid == 0) run_child(fn, i, parent);
    if (pid < 0) {
      const int error = errno;
      for (std::size_t made = 0; made < pids_.size(); ++made) kill9(static_cast<int>(made));
      errno = error;
      throw_errno("fork");
    }
    pids_.push_back(pid);
    reaped_.push_back(false);
    statuses_.push_back(0);
  }
}

Children::~Children() { wait(Millis(0)); }

bool Children::reap(std::size_t index, int options) {
  if (reaped_[index]) return true;
  int status = 0;
  pid_t ended = 0;
  do ended = ::waitpid(pids_[index], &status, options);
  while (ended < 0 && errno == EINTR);
  if (ended < 0) throw_errno("waitpid for child " + std::to_string(index));
  if (ended == 0) return false;
  reaped_[index] = true;
  statuses_[index] = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
  return true;
}

void Children::kill9(int index) {
  const auto i = static_cast<std::size_t>(index);
  if (reaped_.at(i)) return;
  ::kill(pids_[i], SIGKILL);
  reap(i, 0);
}

std::vector<int> Children::wait(Millis limit) {
  eventually(
      [&] {
        bool all = true;
        for (std::size_t i = 0; i < pids_.size(); ++i) all = reap(i, WNOHANG) && all;
        return all;
      },
      limit);
  for (std::size_t i = 0; i < pids_.size(); ++i) kill9(static_cast<int>(i));
  return statuses_;
}

std::vector<int> run_children(int count, const std::function<void(int)>& fn, Millis limit) {
  return Children(count, fn).wait(limit);
}

}  // namespace redlease::inline v0
