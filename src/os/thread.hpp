#pragma once
#include <pthread.h>

#include <csignal>
#include <stop_token>
#include <thread>
#include <type_traits>
#include <utility>

namespace redlease::inline v0::detail {

template <class Work>
std::jthread named_thread([[maybe_unused]] const char* name, Work work) {
#ifdef __APPLE__  // a thread can only name itself
  return std::jthread([name, run = std::move(work)](const std::stop_token& stop) mutable {
    ::pthread_setname_np(name);
    if constexpr (std::is_invocable_v<Work, std::stop_token>) {
      run(stop);
    } else {
      run();
    }
  });
#else
  std::jthread thread(std::move(work));
#if defined(__linux__) || defined(__FreeBSD__)
  ::pthread_setname_np(thread.native_handle(), name);
#endif
  return thread;
#endif
}

// Starts a thread that blocks all signals, since a signal handler could interrupt it during a renewal. Throws
// std::system_error if no thread can be started. `name`: a literal of up to 15 characters, as shown by ps and
// debuggers.
template <class Work>
std::jthread start_thread(const char* name, Work work) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);  // may be a macro
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  try {
    std::jthread thread = named_thread(name, std::move(work));
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return thread;
  } catch (...) {
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    throw;
  }
}

}  // namespace redlease::inline v0::detail
