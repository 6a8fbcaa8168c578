#pragma once
// For tests of what the program hands in: on which thread it is called, and where it ends.
#include <pthread.h>

#include <array>
#include <string>
#include <string_view>

#include "redlease/observer.hpp"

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

// Every event by one function.
struct AllEvents : Observer {
  virtual void event(std::string_view method, const Event&) noexcept = 0;
  void acquired(const Event& e) noexcept override { event("acquired", e); }
  void busy(const Event& e) noexcept override { event("busy", e); }
  void unknown(const Event& e) noexcept override { event("unknown", e); }
  void unavailable(const Event& e) noexcept override { event("unavailable", e); }
  void waiting(const Event& e) noexcept override { event("waiting", e); }
  void waited(const Event& e) noexcept override { event("waited", e); }
  void renewed(const Event& e) noexcept override { event("renewed", e); }
  void renew_failed(const Event& e) noexcept override { event("renew_failed", e); }
  void lost(const Event& e) noexcept override { event("lost", e); }
  void released(const Event& e) noexcept override { event("released", e); }
  void release_failed(const Event& e) noexcept override { event("release_failed", e); }
  void abandoned(const Event& e) noexcept override { event("abandoned", e); }
  void orphan_withdrawn(const Event& e) noexcept override { event("orphan_withdrawn", e); }
  void connected(const Event& e) noexcept override { event("connected", e); }
  void unheard(const Event& e) noexcept override { event("unheard", e); }
  void stalled(const Event& e) noexcept override { event("stalled", e); }
};

}  // namespace redlease::testing_support
