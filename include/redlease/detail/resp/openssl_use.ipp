#include "redlease/detail/base/tls_support.hpp"
#ifndef REDLEASE_NO_TLS
#include "redlease/detail/resp/openssl_use.hpp"

#include <openssl/ssl.h>
#include <pthread.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <thread>

#include "redlease/clock.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

// All waits here have a limit, because a thread can hang inside OpenSSL, for example on a file of a dead NFS server.
constexpr Millis max_exit_delay{2'000};
constexpr Millis max_fork_delay{10'000};
// Another library's fork handler may wait for a lock that a thread holds while it waits for the fork to end.
constexpr Millis max_wait_for_fork{2'000};
// A fork that has to wait keeps other threads out of OpenSSL for this long, and then lets them in for as long.
constexpr Millis fork_turn{10};

// The lower half counts the threads that use OpenSSL, and the upper half the forks that keep further threads out. They
// share one word so that a thread can test the one and change the other in one step.
constinit std::atomic<std::uint64_t> openssl_gate{0};
constexpr std::uint64_t one_fork = std::uint64_t{1} << 32;

// The threads that a fork has kept out, and that are waiting to get in.
constinit std::atomic<int> threads_at_gate{0};

constinit std::atomic<bool> openssl_closing{false};
constinit std::atomic<bool> exit_handler_set{false};
// This process was forked while a thread was using OpenSSL, so one of its locks may never be released.
constinit std::atomic<bool> forked_inside_openssl{false};
constinit thread_local int openssl_uses_of_thread = 0;

bool is_openssl_idle() noexcept { return openssl_gate % one_fork == 0; }

bool is_nobody_at_gate() noexcept { return threads_at_gate == 0; }

bool try_to_enter_openssl() noexcept {
  std::uint64_t state = openssl_gate;
  while (state < one_fork) {
    if (openssl_gate.compare_exchange_weak(state, state + 1)) return true;
  }
  return false;
}

// Returns whether the condition was met in time. It polls, because a forked child could not use a condition variable on
// which threads of its parent were waiting.
bool becomes_true(bool (*condition)() noexcept, Millis limit) noexcept {
  if (condition()) return true;
  const Deadline until = deadline_in(limit);
  while (LeaseClock::now() < until) {
    std::this_thread::sleep_for(Millis(1));
    if (condition()) return true;
  }
  return false;
}

void enter_openssl() noexcept {
  if (try_to_enter_openssl()) return;
  ++threads_at_gate;
  if (!becomes_true(try_to_enter_openssl, max_wait_for_fork)) ++openssl_gate;
  --threads_at_gate;
}

void drain_openssl_users() {
  openssl_closing = true;
  if (!forked_inside_openssl) (void)becomes_true(is_openssl_idle, max_exit_delay);
}

// Loading certificates can take seconds. Renewals need OpenSSL too and must not wait that long, so the fork keeps them
// out only for short turns.
void keep_threads_out_of_openssl() {
  // Those that waited for the previous fork go first. Otherwise a program that forks again and again, as a server does
  // when it starts its workers, would keep the renewals out until their leases are lost.
  (void)becomes_true(is_nobody_at_gate, max_wait_for_fork);
  openssl_gate += one_fork;
  if (is_openssl_idle()) return;
  // Waiting is useless if the user is a thread of our parent, or this thread itself, which forks in a signal handler.
  if (forked_inside_openssl || openssl_uses_of_thread > 0) return;
  const Deadline until = deadline_in(max_fork_delay);
  while (!becomes_true(is_openssl_idle, fork_turn) && LeaseClock::now() < until) {
    openssl_gate -= one_fork;
    std::this_thread::sleep_for(fork_turn);
    openssl_gate += one_fork;
  }
}

void reopen_openssl_in_parent() { openssl_gate -= one_fork; }

void reopen_openssl_in_child() {
  if (!is_openssl_idle()) forked_inside_openssl = true;
  openssl_gate = openssl_gate % one_fork;
  threads_at_gate = 0;
}

// The handlers that are registered first run last before a fork. So registering ours at load lets the program's own
// handlers wait for threads that are in a call of ours.
[[gnu::constructor]] void protect_openssl_from_forks() {
  ::pthread_atfork(keep_threads_out_of_openssl, reopen_openssl_in_parent, reopen_openssl_in_child);
}

// OpenSSL would do this itself when the thread ends. But it takes a global lock for it, and no fork would wait for
// that.
void free_openssl_state_of_thread() noexcept {
  if (const OpensslUse use; use) ::OPENSSL_thread_stop();
}

}  // namespace

OpensslUse::OpensslUse() noexcept {
  if (openssl_uses_of_thread++ == 0) enter_openssl();
  if (openssl_closing || forked_inside_openssl || ::OPENSSL_init_ssl(0, nullptr) != 1) return;
  usable_ = true;
  set_thread_cleanup(free_openssl_state_of_thread);
  // Registered after OpenSSL's own handler, so it runs before that.
  if (!exit_handler_set.exchange(true)) (void)std::atexit(drain_openssl_users);
}

OpensslUse::~OpensslUse() {
  if (--openssl_uses_of_thread == 0) --openssl_gate;
}

std::string_view OpensslUse::why_unusable() noexcept {
  if (forked_inside_openssl) {
    return "this process was forked while its parent was stuck in OpenSSL, which cannot be used here any more. Does "
           "reading a TLS file hang?";
  }
  return "OpenSSL is gone, since the process is exiting";
}

}  // namespace redlease::inline v0::detail
#endif
