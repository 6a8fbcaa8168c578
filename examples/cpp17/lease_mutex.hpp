// A lease with the interface of a mutex. This header needs only C++17.
#pragma once
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

// Threads may share one LeaseMutex, as they share a std::mutex. It is not recursive.
class LeaseMutex {
 public:
  explicit LeaseMutex(std::string name, std::chrono::milliseconds ttl = std::chrono::seconds(30));
  ~LeaseMutex();

  // False means that somebody else has the lease. Any other failure to acquire it throws std::system_error.
  void lock();
  bool try_lock();
  bool try_lock_for(std::chrono::milliseconds wait);
  void unlock() noexcept;

  // Only the thread that has locked may call these. The first two throw std::system_error if the lease was lost.
  void ensure_held() const;
  [[nodiscard]] std::vector<std::string> if_held(const std::vector<std::vector<std::string>>& commands) const;
  std::uint64_t fencing_token() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};
