// Tests which signals reach the threads of the library and of the test kit. The tests that handle or send signals run
// in a child process.
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <functional>
#include <set>
#include <thread>
#include <vector>

#include "framework/process/callback_threads.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::signals_test {
namespace {

using namespace std::chrono_literals;

// Loses a lease, and returns when its on_lost has called `function` on a thread of the library.
void call_in_on_lost(const std::function<void()>& function) {
  bool was_on_library_thread = false;
  const auto on_lost = [&](LossCause) {
    was_on_library_thread = testing_support::on_library_thread();
    function();
  };
  ManualClock clock;
  const Client client("memory:", {.clock = &clock});
  const LeaseGuard guard(client, "job", {.ttl = 30s, .renew = false, .on_lost = on_lost});
  clock.advance(30s);
  require(was_on_library_thread, "on_lost was not called on a thread of the library");
}

void block(int signal) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, signal);
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

// Takes a pending signal on another thread, as a service's sigwait() would. Returns its sender, or 0 if there is none.
pid_t take_on_other_thread(int signal) {
  siginfo_t info{};
  std::jthread([&] {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    const timespec no_wait{};
    if (::sigtimedwait(&set, &info, &no_wait) != signal) info.si_pid = 0;
  }).join();
  return info.si_pid;
}

// Has another process send a signal to this one, and returns the ID of that process.
pid_t get_from_other_process(int signal) {
  const pid_t sender = ::fork();
  if (sender == 0) ::syscall(SYS_exit_group, ::kill(::getppid(), signal));
  require(sender > 0 && ::waitpid(sender, nullptr, 0) == sender, "the sender has not run");
  return sender;
}

// Returns the signals that the calling thread could block, but has not blocked.
std::set<int> unblocked_signals() {
  sigset_t all, current, blockable;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &current);
  ::pthread_sigmask(SIG_SETMASK, &current, &blockable);
  std::set<int> signals;
  for (int signal = 1; signal < NSIG; ++signal) {
    if (sigismember(&blockable, signal) == 1 && sigismember(&current, signal) == 0) signals.insert(signal);
  }
  return signals;
}

std::atomic<bool> was_handled{false};
void note_signal(int) { was_handled = true; }
bool signal_gets_handled() {
  return eventually([] { return was_handled.load(); }, 20s);
}

// A crash handler that ends the process with the status `reported`. ThreadSanitizer would intercept _exit(), and
// complain of the threads that the crash has left unjoined.
constexpr int reported = 42;
void report_crash(int) { ::syscall(SYS_exit_group, reported); }

TEST(ThreadSignals, CrashInOnLostReachesTheProgramsHandler) {
  const auto crash = [](int) {
    std::signal(SIGSEGV, report_crash);
    // A null pointer would not do, because UndefinedBehaviorSanitizer would end the process before the write.
    void* const forbidden = ::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    require(forbidden != MAP_FAILED, "mmap");
    call_in_on_lost([&] { *static_cast<volatile char*>(forbidden) = 1; });
  };
  EXPECT_EQ(run_children(1, crash), std::vector{reported});
}

// This matters with musl and glibc 2.41. In glibc 2.36, abort() unblocks its signal by itself.
TEST(ThreadSignals, AbortInOnLostReachesTheProgramsHandler) {
  const auto crash = [](int) {
    std::signal(SIGABRT, report_crash);
    call_in_on_lost([] { std::abort(); });
  };
  EXPECT_EQ(run_children(1, crash), std::vector{reported});
}

TEST(ThreadSignals, OnlyTheSignalsOfFaultsAreUnblocked) {
  const std::set<int> faults{SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT};
  call_in_on_lost([&] { EXPECT_EQ(unblocked_signals(), faults); });
}

TEST(ThreadSignals, WhatTheStartingThreadHasBlockedStaysBlocked) {
  std::jthread([] {
    block(SIGTRAP);
    const std::set<int> before = unblocked_signals();
    call_in_on_lost([] { EXPECT_FALSE(unblocked_signals().contains(SIGTRAP)); });
    EXPECT_EQ(unblocked_signals(), before) << "the mask of the program's thread has changed";
  }).join();
}

TEST(ThreadSignals, FaultProxyTakesTheSignalOfAFaultButNotSigterm) {
#ifdef REDLEASE_THREAD_SANITIZED
  GTEST_SKIP() << "ThreadSanitizer's own thread would take the SIGTRAP";
#endif
  expect_success_in_child([] {
    // SIGTRAP stands for all faults here, because QEMU crashes on a SIGFPE that the main thread has blocked.
    std::signal(SIGTRAP, note_signal);
    const FaultProxy proxy("redis://127.0.0.1:1");
    (void)proxy.connections();  // returns when the proxy's thread is running
    // Once this thread has blocked a signal, only the proxy's thread can take it. SIGTERM would then end the process.
    for (const int signal : {SIGTERM, SIGTRAP}) {
      block(signal);
      ::kill(::getpid(), signal);
    }
    require(signal_gets_handled(), "the proxy's thread blocks SIGTRAP");
  });
}

TEST(ThreadSignals, OnLostReachesTheProgramsHandlerWithKillAndWithRaise) {
  expect_success_in_child([] {
    for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2}) {
      std::signal(signal, note_signal);
      was_handled = false;
      call_in_on_lost([=] { std::raise(signal); });
      require(signal_gets_handled(), "a raised signal has not reached the program");
      was_handled = false;
      call_in_on_lost([=] { ::kill(::getpid(), signal); });
      require(signal_gets_handled(), "a signal for the process has not reached the program");
    }
  });
}

TEST(ThreadSignals, SignalsThatAStopCallbackRaisesReachSigwait) {
  expect_success_in_child([] {
    block(SIGTERM);
    block(SIGHUP);
    ManualClock clock;
    const Client client("memory:", {.clock = &clock});
    const LeaseGuard guard(client, "job", {.ttl = 30s, .renew = false});
    const std::stop_callback on_stop(guard.stop_token(), [] {
      std::raise(SIGTERM);
      std::raise(SIGHUP);
    });
    clock.advance(30s);
    sigset_t pending;
    ::sigpending(&pending);
    require(sigismember(&pending, SIGTERM) == 1 && sigismember(&pending, SIGHUP) == 1, "a signal is missing");
  });
}

TEST(ThreadSignals, SignalsThatCallbacksRaiseInAReleaseReachSigwait) {
  expect_success_in_child([] {
    block(SIGTERM);
    block(SIGHUP);
    ManualClock clock;  // it stands still, so that no renewal finds the loss
    const Client client("memory:", {.clock = &clock});
    LeaseGuard guard(client, "job", {.ttl = 30s, .on_lost = [](LossCause) { std::raise(SIGTERM); }});
    const std::stop_callback on_stop(guard.stop_token(), [] { std::raise(SIGHUP); });
    (void)client.break_lease("job").value();
    (void)guard.release();
    require(take_on_other_thread(SIGTERM) == ::getpid(), "the signal of on_lost is missing");
    require(take_on_other_thread(SIGHUP) == ::getpid(), "the signal of the stop callback is missing");
  });
}

TEST(ThreadSignals, SignalOfAnotherProcessKeepsItsSender) {
  expect_success_in_child([] {
    block(SIGTERM);
    block(SIGHUP);
    const pid_t before = get_from_other_process(SIGTERM);
    pid_t meanwhile = 0;
    call_in_on_lost([&] { meanwhile = get_from_other_process(SIGHUP); });
    require(take_on_other_thread(SIGTERM) == before, "a signal from before the callback has lost its sender");
    require(take_on_other_thread(SIGHUP) == meanwhile, "a signal during the callback has lost its sender");
  });
}

TEST(ThreadSignals, ReleaseLeavesAnEarlierSignalToItsThread) {
  expect_success_in_child([] {
    block(SIGUSR1);
    const Client client("memory:");
    LeaseGuard guard(client, "job");
    const std::stop_callback on_stop(guard.stop_token(), [] {});
    std::raise(SIGUSR1);
    (void)guard.release();
    require(take_on_other_thread(SIGUSR1) == 0, "the signal has gone to the whole process");
  });
}

// The kernel sends SIGPIPE to the thread that writes to a closed pipe. Passing that on would end the process.
TEST(ThreadSignals, SigpipeOfACallbackIsNotPassedOn) {
  expect_success_in_child([] {
    std::signal(SIGPIPE, SIG_DFL);
    call_in_on_lost([] { std::raise(SIGPIPE); });
  });
}

}  // namespace
}  // namespace redlease::signals_test
