#pragma once
#include <pthread.h>

#include <csignal>
#include <stop_token>
#include <thread>
#include <type_traits>
#include <utility>

#include "redlease/detail/os/semaphore.hpp"

namespace redlease::inline v0::detail {

// Whether the calling thread is pinned to other processors, or has another priority, than the process had at its start,
// and it is safe to ask the kernel to change that.
bool should_restore_scheduling() noexcept;
// Gives the calling thread the processors and the priority that the process had at its start. Without privileges, it
// cannot raise the priority.
void restore_scheduling() noexcept;

// A function that a thread of start_thread() calls at its end. Each thread has at most one, and sets it itself. The
// destructor of a thread_local would do the same, but registering it waits for any dlopen() that is in progress.
using ThreadCleanup = void (*)() noexcept;
void set_thread_cleanup(ThreadCleanup) noexcept;
void run_thread_cleanup() noexcept;

// Blocks all signals of the calling thread while it lives. New threads inherit that.
class SignalsBlocked {
 public:
  SignalsBlocked() noexcept {
    sigset_t all;
    sigfillset(&all);  // may be a macro
    ::pthread_sigmask(SIG_SETMASK, &all, &before_);
  }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;
  ~SignalsBlocked() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_;
};

// Starts a thread that inherits nothing from the caller which could delay a renewal: it blocks all signals, and calls
// restore_scheduling() if it should. Throws std::system_error if no thread can be started.
// `name`: a literal of up to 15 characters, as shown by ps and debuggers.
template <class Work>
std::jthread start_thread([[maybe_unused]] const char* name, Work work) {
  const SignalsBlocked blocked;
  Semaphore restored;
  Semaphore* const to_restore = should_restore_scheduling() ? &restored : nullptr;
  std::jthread thread([=, run = std::move(work)]([[maybe_unused]] const std::stop_token& stop) mutable {
#ifdef __APPLE__  // a thread can only name itself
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
  });
#if defined(__linux__) || defined(__FreeBSD__)
  ::pthread_setname_np(thread.native_handle(), name);
#endif
  // Behind a real-time caller on the same processor, the new thread runs only while that caller waits.
  if (to_restore != nullptr) restored.wait();
  return thread;
}

// Waits for the end of a thread. A callback may destroy the owner of its own thread, which is then detached.
inline void join(std::jthread& thread) noexcept {
  if (!thread.joinable()) return;
  thread.get_id() == std::this_thread::get_id() ? thread.detach() : thread.join();
}

}  // namespace redlease::inline v0::detail
