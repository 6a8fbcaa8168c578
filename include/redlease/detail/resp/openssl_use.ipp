#include "redlease/detail/base/tls_support.hpp"
#ifndef REDLEASE_NO_TLS
#include "redlease/detail/resp/openssl_use.hpp"

#include <openssl/ssl.h>
#include <pthread.h>

#include <atomic>
#include <cstdint>
#include <thread>

#include "redlease/clock.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

// All waits here have a limit, because a thread can hang inside OpenSSL, for example on a file of a dead NFS server.
constexpr Millis max_exit_delay{2'000};
constexpr Millis max_fork_delay{10'000};
// How long a thread waits for a fork to end before it enters OpenSSL anyway. Without a limit there could be a deadlock,
// because another library's fork handler may need a lock that the waiting thread holds.
constexpr Millis max_wait_for_fork{2'000};
// While a fork waits for a thread to leave OpenSSL, it alternately keeps other threads out and lets them in, each time
// for this long.
constexpr Millis fork_turn{10};

// The lower 32 bits count the threads that use OpenSSL, and the upper 32 bits count the forks that keep further threads
// out. They share one word so that a thread can check for forks and count itself in one atomic step.
constinit std::atomic<std::uint64_t> openssl_gate{0};
constexpr std::uint64_t one_fork = std::uint64_t{1} << 32;

// The number of threads that a fork has kept out of OpenSSL, and that are waiting to get in.
constinit std::atomic<int> threads_at_gate{0};

constinit std::atomic<bool> openssl_closing{false};
// Set if this process was forked while a thread was using OpenSSL. One of OpenSSL's locks may then stay locked for
// ever.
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
  const bool has_entered = becomes_true(try_to_enter_openssl, max_wait_for_fork);
  if (!has_entered) ++openssl_gate;
  --threads_at_gate;
}

// Keeps OpenSSL usable until the program's static objects, which may own leases, have been destroyed.
//
// Whoever first uses OpenSSL makes it register an exit handler that frees its state. If that happens in main(), the
// handler runs before the destructors of all global variables, and their releases cannot be sent. The first use may
// well be the program's, so it would be too late to act when a Client is created.
struct OpensslLifetime {
  // This reads no configuration and loads no algorithms, so the program can still choose those.
  OpensslLifetime() noexcept {
    // Registering OpenSSL's handler now would do as well, but would overrule a program that wants none.
    ::OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  }
  // If OpenSSL was used before this library was loaded, it has its exit handler all the same, which runs after this
  // destructor. Our threads must have left OpenSSL by then.
  ~OpensslLifetime() {
    openssl_closing = true;
    if (!forked_inside_openssl) (void)becomes_true(is_openssl_idle, max_exit_delay);
  }
};

// The priority makes this object older than ordinary global variables, and so it is destroyed after them. The first
// priority, 101, is left to programs that replace OpenSSL's allocator, which is possible only before any other call.
[[gnu::init_priority(102)]] const OpensslLifetime openssl_lifetime;

// Runs before each fork, and waits until no thread is inside OpenSSL. That can take seconds if one is loading
// certificates. Renewals need OpenSSL too and must not wait that long, so other threads are kept out only for short
// periods.
void keep_threads_out_of_openssl() {
  // Threads that waited for the previous fork go first. Otherwise a program that forks again and again, as a server
  // does when it starts its workers, would keep the renewals out until their leases are lost.
  (void)becomes_true(is_nobody_at_gate, max_wait_for_fork);
  openssl_gate += one_fork;
  if (is_openssl_idle()) return;
  // Waiting is useless if the thread inside OpenSSL exists only in the parent process, or if it is this very thread,
  // forking in a signal handler.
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

// Registers our fork handlers when the library is loaded. Handlers that are registered first run last before a fork, so
// the program's own handlers run before ours. If one of them waits for a thread to finish a redlease call, that thread
// can still enter OpenSSL, because our handler does not keep it out yet.
[[gnu::constructor]] void protect_openssl_from_forks() {
  ::pthread_atfork(keep_threads_out_of_openssl, reopen_openssl_in_parent, reopen_openssl_in_child);
}

// Frees OpenSSL's per-thread state when a thread ends. OpenSSL would do this itself, but it would take a global lock
// outside of any OpensslUse, and a fork at that moment would leave the lock held in the child.
void free_openssl_state_of_thread() noexcept {
  if (const OpensslUse use; use) ::OPENSSL_thread_stop();
}

}  // namespace

OpensslUse::OpensslUse() noexcept {
  ++openssl_uses_of_thread;
  if (openssl_uses_of_thread == 1) enter_openssl();
  if (openssl_closing || forked_inside_openssl) return;
  if (::OPENSSL_init_ssl(0, nullptr) != 1) return;
  usable_ = true;
  set_thread_cleanup(free_openssl_state_of_thread);
}

OpensslUse::~OpensslUse() {
  --openssl_uses_of_thread;
  if (openssl_uses_of_thread == 0) --openssl_gate;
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
