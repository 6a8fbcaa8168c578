#include "cli/process/helper_process.hpp"

#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>

namespace redlease::cli {

void close_from(unsigned first) noexcept {
#ifdef SYS_close_range
  if (::syscall(SYS_close_range, first, ~0U, 0) == 0) return;
#endif
  rlimit file_limit{};
  ::getrlimit(RLIMIT_NOFILE, &file_limit);
  for (unsigned fd = first; fd < std::min<rlim_t>(file_limit.rlim_cur, 65'536); ++fd) ::close(static_cast<int>(fd));
}

void block_all_signals() noexcept {
  sigset_t all;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
}

void kill_and_reap(pid_t helper) noexcept {
  siginfo_t info{};
  // If somebody killed the helper, Command::reap() may have reaped it. Another process may then have the same ID, so
  // send no signal in that case.
  if (::waitid(P_PID, static_cast<id_t>(helper), &info, WEXITED | WNOHANG | WNOWAIT) != 0) return;
  ::kill(helper, SIGKILL);
  while (::waitpid(helper, nullptr, 0) < 0 && errno == EINTR) {
  }
}

}  // namespace redlease::cli
