#include "redlease/detail/os/thread.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <charconv>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>

namespace redlease::inline v0::detail {
namespace {

thread_local ThreadCleanup thread_cleanup = nullptr;

constexpr std::array passed_on_signals{SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};

constexpr std::uint64_t signal_bit(int signal) noexcept { return std::uint64_t{1} << (signal - 1); }

// Returns the pending signals that were sent to this very thread, if the system tells. Only Linux does.
std::optional<std::uint64_t> signals_of_thread() noexcept {
  const int file = ::open("/proc/thread-self/status", O_RDONLY | O_CLOEXEC);
  if (file < 0) return std::nullopt;
  std::array<char, 4096> buffer{};
  const ssize_t size = ::read(file, buffer.data(), buffer.size());
  ::close(file);
  if (size <= 0) return std::nullopt;

  constexpr std::string_view label = "\nSigPnd:\t";
  const std::string_view status(buffer.data(), static_cast<std::size_t>(size));
  const std::size_t line = status.find(label);
  if (line == std::string_view::npos) return std::nullopt;
  const std::string_view digits = status.substr(line + label.size());
  std::uint64_t signals = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), signals, 16).ec != std::errc{}) return std::nullopt;
  return signals;
}

// Returns those of passed_on_signals that may have been raised on this thread. sigpending() also lists the signals of
// the whole process, which would lose their sender if they were passed on, so they are left out where possible.
std::uint64_t raised_signals() noexcept {
  sigset_t pending;
  if (::sigpending(&pending) != 0) return 0;
  std::uint64_t signals = 0;
  for (const int signal : passed_on_signals) {
    if (sigismember(&pending, signal) == 1) signals |= signal_bit(signal);
  }
  if (signals == 0) return 0;
  return signals & signals_of_thread().value_or(signals);
}

// Removes a pending signal. Returns false if it was sent to the whole process, and another thread has taken it since.
bool take_pending_signal(int signal) noexcept {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, signal);
#ifdef __APPLE__
  // macOS has no sigtimedwait(). There a pending signal belongs to one thread, so sigwait() returns at once.
  return ::sigwait(&one, &signal) == 0;
#else
  const timespec no_wait{};
  return ::sigtimedwait(&one, nullptr, &no_wait) == signal;
#endif
}

}  // namespace

RaisedSignalsPassedOn::RaisedSignalsPassedOn() noexcept : before_(raised_signals()) {}

// Each signal is taken before it is sent, so it still arrives only once.
RaisedSignalsPassedOn::~RaisedSignalsPassedOn() {
  const std::uint64_t raised = raised_signals() & ~before_;
  for (const int signal : passed_on_signals) {
    if ((raised & signal_bit(signal)) != 0 && take_pending_signal(signal)) ::kill(::getpid(), signal);
  }
}

void set_thread_cleanup(ThreadCleanup cleanup) noexcept { thread_cleanup = cleanup; }

void run_thread_cleanup() noexcept {
  if (thread_cleanup != nullptr) thread_cleanup();
}

std::system_error no_thread(const char* name, std::error_code code) {
  return {code, std::string("could not start the thread ") + name +
                    " (check the limit of processes: ulimit -u, or a container's pids.max)"};
}

}  // namespace redlease::inline v0::detail

#ifdef __linux__
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <cerrno>

namespace redlease::inline v0::detail {
namespace {

// A thread's processor affinity and priority. Linux keeps these for each thread, and a new thread inherits them from
// the thread that starts it.
struct Scheduling {
  // Reads the settings of the thread with this ID, or of the calling thread if the ID is 0. If they cannot be read,
  // `known` is false in the result.
  static Scheduling of(pid_t thread) noexcept {
    Scheduling found;
    // musl's sched_getscheduler() and sched_getparam() always fail, so the kernel is asked directly.
    found.policy = static_cast<int>(::syscall(SYS_sched_getscheduler, thread));
    found.nice = ::getpriority(PRIO_PROCESS, static_cast<id_t>(thread));
    if (found.policy < 0) return found;
    if (::syscall(SYS_sched_getparam, thread, &found.parameters) != 0) return found;
    if (::sched_getaffinity(thread, sizeof found.processors, &found.processors) != 0) return found;
    found.known = true;
    return found;
  }

  bool known{false};
  cpu_set_t processors{};
  int policy{0}, nice{0};
  sched_param parameters{};
};

// The settings that the library's threads are given. They are read from the main thread when the library is loaded, so
// starting the program with taskset, chrt or nice still affects all its threads.
const Scheduling process_scheduling = Scheduling::of(::getpid());

bool has_own_scheduling() noexcept {
  const Scheduling own = Scheduling::of(0);
  const Scheduling& process = process_scheduling;
  if (!own.known || !process.known) return false;
  if (!CPU_EQUAL(&own.processors, &process.processors)) return true;
  if (own.policy != process.policy) return true;
  if (own.parameters.sched_priority != process.parameters.sched_priority) return true;
  return own.nice > process.nice;
}

// A seccomp filter may answer a system call by killing the process, and there is no way to ask which calls it allows.
// With systemd's SystemCallFilter=~@resources, the process is killed for any of the calls that restore_scheduling()
// makes.
bool has_system_call_filter() noexcept {
  const int mode = ::prctl(PR_GET_SECCOMP, 0, 0, 0, 0);
  // EINVAL means that the kernel has no seccomp. Any other error means that a filter has refused this call.
  if (mode < 0) return errno != EINVAL;
  return mode != 0;
}

}  // namespace

bool should_restore_scheduling() noexcept { return has_own_scheduling() && !has_system_call_filter(); }

// Failures are ignored: without privileges a thread may not raise its priority.
void restore_scheduling() noexcept {
  const Scheduling& process = process_scheduling;
  ::sched_setaffinity(0, sizeof process.processors, &process.processors);
  ::pthread_setschedparam(::pthread_self(), process.policy, &process.parameters);
  if (::getpriority(PRIO_PROCESS, 0) > process.nice) ::setpriority(PRIO_PROCESS, 0, process.nice);
}

}  // namespace redlease::inline v0::detail
#else

namespace redlease::inline v0::detail {

bool should_restore_scheduling() noexcept { return false; }
void restore_scheduling() noexcept {}

}  // namespace redlease::inline v0::detail
#endif
