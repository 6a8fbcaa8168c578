#include "cli/process/watchdog.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>

#include "cli/process/helper_process.hpp"
#include "cli/process/process_groups.hpp"
#include "cli/process/process_table.hpp"

namespace redlease::cli {
namespace {

// A message from this process to its watchdog.
struct WatchdogMessage {
  pid_t leader;              // the command's first process, which leads a group to watch, or 0
  pid_t group;               // another process group to watch, or 0
  LeaseClock::rep deadline;  // the new deadline in ticks of LeaseClock, or 0 to leave it unchanged
};
static_assert(std::is_trivially_copyable_v<WatchdogMessage>);

// The following functions run in the watchdog. It is forked from a process with several threads, and a lock that one of
// them held at that moment is never released in the watchdog. So only async-signal-safe functions may be called.

void sleep_signal_safe(Deadline time) noexcept {
  const auto since_boot = time.time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(since_boot);
  const timespec at{static_cast<time_t>(seconds.count()), static_cast<long>((since_boot - seconds).count())};
  ::clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &at, nullptr);
}

bool is_stopped(pid_t id) noexcept {
  const std::optional<Process> process = read_process(id);
  return process && process->is_stopped();
}

// Follows the tool's messages until the watchdog has to end the command itself, and returns the last deadline. That is
// so when the tool has closed the pipe, or when the deadline has passed while the tool is stopped and the command's
// first process is not.
Deadline follow_tool(pid_t tool, Deadline deadline, ProcessGroups& groups) noexcept {
  for (pid_t leader = 0;; groups.forget_ended()) {
    const Deadline now = LeaseClock::now();
    const auto left = now < deadline ? std::chrono::ceil<Millis>(deadline - now) : Millis(50);
    pollfd in{STDIN_FILENO, POLLIN, 0};
    if (::poll(&in, 1, static_cast<int>(std::min(left, Millis(1'000)).count())) != 0) {
      WatchdogMessage message{};
      if (::read(STDIN_FILENO, &message, sizeof message) != sizeof message) return deadline;
      if (message.leader != 0) leader = message.leader;
      if (message.deadline != 0) deadline = Deadline(LeaseClock::duration(message.deadline));
      groups.add(message.leader);
      groups.add(message.group);
      continue;
    }
    const bool is_overdue = LeaseClock::now() >= deadline && leader != 0;
    if (!is_overdue || !is_stopped(tool)) continue;
    // Even if the first process is stopped, others may be at work. So continue the tool, which sees that the deadline
    // has passed, and kills them all.
    const bool is_command_stopped = is_stopped(leader);
    ::kill(tool, SIGCONT);
    if (!is_command_stopped) return deadline;
  }
}

// Stops the known groups first, so that they neither work nor fork during the last search.
void kill_all(ProcessGroups& groups) noexcept {
  groups.signal(SIGSTOP);
  groups.search();
  groups.signal(SIGKILL);
}

// What the watchdog says on stderr when it ends the command.
struct WatchdogWarnings {
  std::string in_time, late;
};

void warn(const std::string& text) noexcept {
  pollfd err{STDERR_FILENO, POLLOUT, 0};  // a blocked reader of stderr must not delay the SIGKILL
  if (::poll(&err, 1, 0) == 1 && (err.revents & POLLOUT) != 0) (void)!::write(STDERR_FILENO, text.data(), text.size());
}

[[noreturn]] void keep_watch(int read_end, Deadline deadline, std::string_view mark,
                             const WatchdogWarnings& warnings) noexcept {
  const pid_t tool = ::getppid();
  ProcessGroups groups(mark, /*spared=*/::getpgrp());
  ::setpgid(0, 0);  // so that signals to the tool's group, even SIGKILL, do not reach this process
  block_all_signals();
  ::dup2(read_end, STDIN_FILENO);
  ::close(STDOUT_FILENO);
  close_from(STDERR_FILENO + 1);

  deadline = follow_tool(tool, deadline, groups);
  // The tool has died, or it is stopped.
  groups.forget_ended();
  if (LeaseClock::now() >= deadline) {  // after the deadline, the command gets only SIGKILL
    if (!groups.empty()) warn(warnings.late);
    kill_all(groups);
    ::_exit(0);
  }
  groups.search();
  if (groups.empty()) ::_exit(0);
  groups.signal(SIGTERM);
  groups.signal(SIGCONT);  // stopped processes could not act on SIGTERM
  warn(warnings.in_time);
  // A search takes time, so none begins just before the deadline.
  constexpr Millis interval(100);
  while (deadline_in(2 * interval) < deadline) {
    sleep_signal_safe(deadline_in(interval));
    groups.search();
    if (groups.empty()) ::_exit(0);
  }
  sleep_signal_safe(deadline);
  kill_all(groups);
  ::_exit(0);
}

}  // namespace

Watchdog::Watchdog(const Inherited& inherited, Deadline deadline, std::string_view lease, std::string_view mark)
    : last_sent_(deadline) {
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
    keep_watch(ends[0], deadline, mark, warnings);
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
  kill_and_reap(process_);
  ::close(pipe_);  // comes last, or the watchdog would think that we have died
}

void Watchdog::watch_over(pid_t group) const noexcept {
  const WatchdogMessage message{0, group, 0};
  (void)!::write(pipe_, &message, sizeof message);
}

void Watchdog::watch_over_my_group() const noexcept {
  const WatchdogMessage message{::getpid(), 0, 0};
  (void)!::write(pipe_, &message, sizeof message);
}

void Watchdog::set_deadline(Deadline deadline) noexcept {
  if (deadline == last_sent_) return;
  const WatchdogMessage message{0, 0, deadline.time_since_epoch().count()};
  if (::write(pipe_, &message, sizeof message) == sizeof message) last_sent_ = deadline;
}

}  // namespace redlease::cli
