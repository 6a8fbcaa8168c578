#include "cli/process/watchdog.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstring>
#include <ctime>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>

namespace redlease::cli {
namespace {

// A message from this process to its watchdog.
struct WatchdogMessage {
  pid_t group;               // the process group to watch, or 0 to leave it unchanged
  LeaseClock::rep deadline;  // the new deadline in ticks of LeaseClock, or 0 to leave it unchanged
};
static_assert(std::is_trivially_copyable_v<WatchdogMessage>);

// The following functions run in the watchdog. It is forked from a process with several threads, and a lock that one of
// them held at that moment is never released in the watchdog. So only async-signal-safe functions may be called.

// Closes all descriptors from `first` upwards, which the watchdog has inherited from the tool. Otherwise the watchdog's
// copies would keep the tool's connections open after the tool has died, and keep the readers of its pipes waiting.
void close_from(unsigned first) noexcept {
#ifdef SYS_close_range
  if (::syscall(SYS_close_range, first, ~0U, 0) == 0) return;
#endif
  rlimit file_limit{};
  ::getrlimit(RLIMIT_NOFILE, &file_limit);
  for (unsigned fd = first; fd < std::min<rlim_t>(file_limit.rlim_cur, 65'536); ++fd) ::close(static_cast<int>(fd));
}

void sleep_signal_safe(Deadline time) noexcept {
  const auto since_boot = time.time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(since_boot);
  const timespec at{static_cast<time_t>(seconds.count()), static_cast<long>((since_boot - seconds).count())};
  ::clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &at, nullptr);
}

// Moves the watchdog into the command's process group, and returns false if that group has no other members left. While
// the watchdog is a member, the group's ID cannot be reused, so signals to it cannot reach unrelated processes.
bool try_join_group(pid_t group) noexcept {
  ::setpgid(0, 0);
  const bool has_others = ::kill(-group, 0) == 0 || errno == EPERM;
  return has_others && ::setpgid(0, group) == 0;
}

// Whether a signal has stopped the process. In /proc/PID/stat, the state follows the name, which is in parentheses.
bool is_stopped(pid_t process) noexcept {
  char path[32] = "/proc/";
  char* const end = std::to_chars(path + 6, path + 20, process).ptr;
  std::memcpy(end, "/stat", 6);
  const int fd = ::open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  char text[256];
  const ssize_t size = ::read(fd, text, sizeof text);
  ::close(fd);
  const std::string_view stat(text, static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  const std::string_view state = stat.substr(std::min(stat.size(), stat.rfind(')') + 1)).substr(0, 2);
  return state == " T" || state == " t";
}

// Waits for the next message from the tool. Returns false if the watchdog has to end the command itself. That is so
// when the tool has closed the pipe, or when the deadline has passed while the tool is stopped and the command's first
// process is not.
bool next_message(pid_t tool, pid_t group, Deadline deadline, WatchdogMessage& message) noexcept {
  for (;;) {
    const Deadline now = LeaseClock::now();
    const auto left = now < deadline ? std::chrono::ceil<Millis>(deadline - now) : Millis(50);
    pollfd in{STDIN_FILENO, POLLIN, 0};
    if (::poll(&in, 1, static_cast<int>(std::min(left, Millis(60'000)).count())) != 0) {
      return ::read(STDIN_FILENO, &message, sizeof message) == sizeof message;
    }
    const bool is_overdue = LeaseClock::now() >= deadline && group != 0;
    if (!is_overdue || !is_stopped(tool)) continue;
    // Even if the first process is stopped, others may be at work, and only the tool can find those in other process
    // groups. So continue the tool, which sees that the deadline has passed, and kills them all.
    const bool is_command_stopped = is_stopped(group);
    ::kill(tool, SIGCONT);
    if (!is_command_stopped) return false;
  }
}

// What the watchdog says on stderr when it ends the command.
struct WatchdogWarnings {
  std::string in_time, late;
};

[[noreturn]] void keep_watch(int read_end, Deadline deadline, const WatchdogWarnings& warnings) noexcept {
  ::setpgid(0, 0);  // so that signals to the tool's group, even SIGKILL, do not reach this process
  sigset_t all;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  ::dup2(read_end, STDIN_FILENO);
  ::close(STDOUT_FILENO);
  close_from(STDERR_FILENO + 1);

  const pid_t tool = ::getppid();
  pid_t group = 0;
  for (WatchdogMessage message{}; next_message(tool, group, deadline, message);) {
    if (message.group != 0) group = message.group;
    if (message.deadline != 0) deadline = Deadline(LeaseClock::duration(message.deadline));
  }
  // The tool has died or finished, or it is stopped.
  if (group == 0 || !try_join_group(group)) ::_exit(0);
  const bool in_time = LeaseClock::now() < deadline;
  if (in_time) {  // after the deadline, the command gets only SIGKILL
    ::kill(-group, SIGTERM);
    ::kill(-group, SIGCONT);  // stopped processes could not act on SIGTERM
  }
  pollfd err{STDERR_FILENO, POLLOUT, 0};  // a blocked reader of stderr must not delay the SIGKILL
  if (::poll(&err, 1, 0) == 1 && (err.revents & POLLOUT) != 0) {
    const std::string& text = in_time ? warnings.in_time : warnings.late;
    (void)!::write(STDERR_FILENO, text.data(), text.size());
  }
  for (Deadline now = LeaseClock::now(); now < deadline; now = LeaseClock::now()) {
    sleep_signal_safe(std::min(deadline, now + std::chrono::milliseconds(100)));
    if (!try_join_group(group)) ::_exit(0);
  }
  ::kill(-group, SIGKILL);  // kills this process too
  ::_exit(0);
}

}  // namespace

Watchdog::Watchdog(const Inherited& inherited, Deadline deadline, std::string_view lease) : last_sent_(deadline) {
  const WatchdogWarnings warnings{
      fmt::format("redlease: process {} has died, so {} is no longer renewed: the command was "
                  "sent SIGTERM, and will be killed before the lease expires\n",
                  ::getpid(), lease),
      fmt::format("redlease: process {} did not renew {} in time, since it was stopped or has "
                  "died: the command is killed (SIGKILL)\n",
                  ::getpid(), lease)};
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) throw std::system_error(errno, std::generic_category(), "pipe2");
  process_ = ::fork();
  if (process_ == 0) {
    ::close(ends[1]);
    inherited.rename("lease-watchdog");
    keep_watch(ends[0], deadline, warnings);
  }
  const int error = errno;
  ::close(ends[0]);
  pipe_ = ends[1];
  ::fcntl(pipe_, F_SETFL, O_WRONLY | O_NONBLOCK);
  if (process_ > 0) return;
  ::close(pipe_);
  throw std::system_error(error, std::generic_category(), "could not start a process for the watchdog");
}

Watchdog::~Watchdog() {
  ::close(pipe_);
  siginfo_t info{};
  // If somebody killed the watchdog, Command::reap() may have reaped it. Another process may then have the same ID, so
  // send no signal in that case.
  if (::waitid(P_PID, static_cast<id_t>(process_), &info, WEXITED | WNOHANG | WNOWAIT) != 0) return;
  ::kill(process_, SIGKILL);
  while (::waitpid(process_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void Watchdog::watch_over_my_group() const noexcept {
  const WatchdogMessage message{::getpid(), 0};
  (void)!::write(pipe_, &message, sizeof message);
}

void Watchdog::set_deadline(Deadline deadline) noexcept {
  if (deadline == last_sent_) return;
  const WatchdogMessage message{0, deadline.time_since_epoch().count()};
  if (::write(pipe_, &message, sizeof message) == sizeof message) last_sent_ = deadline;
}

}  // namespace redlease::cli
