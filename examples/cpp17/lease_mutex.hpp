// A lease with the interface of a mutex. This header needs only C++17.
#pragma once
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

// Threads may share one LeaseMutex, as they share a std::mutex. It is not recursive.
class LeaseMutex {
 public:
  using Commands = std::vector<std::vector<std::string>>;

  explicit LeaseMutex(const std::string& name, std::chrono::milliseconds ttl = std::chrono::seconds(30));
  // Locks all these names together, without a risk of deadlock. They may come in any order, and may repeat.
  explicit LeaseMutex(const std::vector<std::string>& names, std::chrono::milliseconds ttl = std::chrono::seconds(30));
  ~LeaseMutex();

  // False means that somebody else has the lease. Any other failure to acquire it throws std::system_error.
  void lock();
  bool try_lock_for(std::chrono::duration<double, std::milli> wait);
  void unlock() noexcept;
  // With try_lock(), std::scoped_lock would accept two of these mutexes. It would wait for one and try the other, but
  // a lease that has waiters is never free. Give one LeaseMutex both names instead. To try once, wait for 0 ms.
  bool try_lock() = delete;

  // Only the thread that has locked may call these. The first three throw std::system_error if the lease was lost, and
  // read() and write() also for the other errors of redlease::Client::read and write. read() takes no command whose
  // reply is an array.
  void ensure_held() const;
  std::vector<std::optional<std::string>> read(const Commands& commands) const;
  void write(const Commands& commands) const;
  std::uint64_t fencing_token(const std::string& name) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};
