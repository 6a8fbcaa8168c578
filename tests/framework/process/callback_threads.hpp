#pragma once
// For tests of what the program hands in: on which thread it is called, and where it ends.
#include <pthread.h>

#include <array>
#include <string>

namespace redlease::testing_support {

inline std::string this_threads_name() {
  std::array<char, 16> name{};
  ::pthread_getname_np(::pthread_self(), name.data(), name.size());
  return name.data();
}
inline bool on_the_thread_that_renews() { return this_threads_name() == "redlease-renew"; }
inline bool on_a_thread_of_the_library() { return this_threads_name().starts_with("redlease-"); }

// Both ways to be notified of a loss.
enum class By { stop_token, on_lost };

}  // namespace redlease::testing_support
