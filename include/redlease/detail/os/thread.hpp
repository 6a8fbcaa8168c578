#pragma once
// Starts and joins the library's background threads. They are started on demand by whichever thread of the program
// needs them first, and would normally inherit its signal mask, priority and processor affinity. start_thread()
// prevents that where it can, because a signal handler or a low priority could delay a renewal.
#include <pthread.h>

#include <csignal>
#include <cstdint>
#include <initializer_list>
#include <stop_token>
#include <system_error>
#include <thread>
#include <type_traits>
#include <utility>

#include "redlease/detail/os/semaphore.hpp"

namespace redlease::inline v0::detail {

// Whether a thread that the calling thread starts should call restore_scheduling(). That is so if the calling thread's
// processors or priority differ from those that the process had at its start, and no seccomp filter could kill the
// process for changing them.
bool should_restore_scheduling() noexcept;
// Gives the calling thread the processors and the priority that the process had at its start. Without privileges, it
// cannot raise the priority.
void restore_scheduling() noexcept;

// A thread that start_thread() has started can call set_thread_cleanup() to have one function called just before it
// ends. A thread_local with a destructor would do the same, but registering that destructor blocks while any other
// thread is inside dlopen().
using ThreadCleanup = void (*)() noexcept;
void set_thread_cleanup(ThreadCleanup) noexcept;
void run_thread_cleanup() noexcept;

// Blocks signals on the calling thread for as long as this object exists. A thread that is started meanwhile inherits
// the blocked signals.
//
// The signals of faults are left as they are. Such a signal can go only to the thread that has caused the fault. If
// that thread blocks it, the kernel ends the process without calling the program's crash handler. The same goes for
// the SIGABRT of abort() with musl and glibc 2.41, so we count that as a fault too.
class SignalsBlocked {
 public:
  SignalsBlocked() noexcept {
    sigset_t signals;
    // sigfillset and sigdelset are macros on some systems, so they cannot be written with a leading `::`.
    sigfillset(&signals);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) sigdelset(&signals, fault);
    ::pthread_sigmask(SIG_BLOCK, &signals, &before_);
  }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;
  ~SignalsBlocked() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_;
};

// raise() signals only the calling thread, so it has no effect on one that blocks the signal, as the library's threads
// do, and all threads of a program that uses sigwait(). If such signals are raised while this object exists, its
// destructor sends them to the whole process instead, provided that programs use them to shut down or reload. It leaves
// the others alone, since the SIGPIPE of a failed write, for example, would end the process.
class RaisedSignalsPassedOn {
 public:
  RaisedSignalsPassedOn() noexcept;
  RaisedSignalsPassedOn(const RaisedSignalsPassedOn&) = delete;
  RaisedSignalsPassedOn& operator=(const RaisedSignalsPassedOn&) = delete;
  ~RaisedSignalsPassedOn();

 private:
  std::uint64_t before_;  // the signals that were pending already, with a bit for each
};

// Returns the exception for a thread that could not be started. That of std::jthread does not say what has failed.
std::system_error no_thread(const char* name, std::error_code);

// Runs `work` on a new thread that blocks all signals except those of faults. Where possible, the thread has the
// priority and processors that the process had at its start. `name` is shown by ps and debuggers, and must be a string
// literal of up to 15 characters. Throws std::system_error if no thread can be started.
template <class Work>
std::jthread start_thread(const char* name, Work work) {
  const SignalsBlocked blocked;
  Semaphore restored;
  Semaphore* const to_restore = should_restore_scheduling() ? &restored : nullptr;
  auto body = [=, run = std::move(work)]([[maybe_unused]] const std::stop_token& stop) mutable {
#ifdef __APPLE__
    // On macOS, a thread's name can be set only by the thread itself.
    ::pthread_setname_np(name);
#endif
    if (to_restore != nullptr) {
      restore_scheduling();
      to_restore->post();
    }
    if constexpr (std::is_invocable_v<Work, std::stop_token>) {
      run(stop);
    } else {
      run();
    }
    run_thread_cleanup();
  };
  std::jthread thread;
  try {
    thread = std::jthread(std::move(body));
  } catch (const std::system_error& error) {
    throw no_thread(name, error.code());
  }
#if defined(__linux__) || defined(__FreeBSD__)
  ::pthread_setname_np(thread.native_handle(), name);
#endif
  // If the calling thread has real-time priority and is pinned to one processor, the new thread cannot run until the
  // caller sleeps. Waiting here gives the new thread the chance to move to the other processors.
  if (to_restore != nullptr) restored.wait();
  return thread;
}

// Waits for the thread to end. A thread cannot wait for itself, so if `thread` is the calling thread, it is detached
// instead. That happens when a callback destroys the object that owns the callback's thread.
inline void join(std::jthread& thread) noexcept {
  if (!thread.joinable()) return;
  if (thread.get_id() == std::this_thread::get_id()) {
    thread.detach();
  } else {
    thread.join();
  }
}

}  // namespace redlease::inline v0::detail
