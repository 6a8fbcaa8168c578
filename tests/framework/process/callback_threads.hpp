#pragma once
// Helpers for tests that check on which thread the library calls or destroys a user's callback.
#include <pthread.h>

#include <array>
#include <string>

namespace redlease::testing_support {

inline std::string current_thread_name() {
  std::array<char, 16> name{};
  ::pthread_getname_np(::pthread_self(), name.data(), name.size());
  return name.data();
}
inline bool on_renewal_thread() { return current_thread_name() == "redlease-renew"; }
inline bool on_library_thread() { return current_thread_name().starts_with("redlease-"); }

// The two ways in which a program can learn that it has lost a lease.
enum class NotifiedBy { stop_token, on_lost };

}  // namespace redlease::testing_support
