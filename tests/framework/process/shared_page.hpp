#pragma once
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace redlease::inline v0 {

/// Memory that is shared with the child processes that are forked after its creation. It detects whether two processes
/// were ever inside a critical section at once. A process that dies inside counts as having left.
class SharedPage {
 public:
  SharedPage();
  ~SharedPage();
  SharedPage(const SharedPage&) = delete;
  SharedPage& operator=(const SharedPage&) = delete;

  /// Enters the critical section. If somebody else is inside, it counts a violation and returns false. In either case,
  /// call leave() on the same thread.
  bool enter();
  void leave();

  std::uint64_t entries() const;
  std::uint64_t violations() const;
  /// Returns how many processes died inside the critical section. A death is counted at the next enter().
  std::uint64_t died_inside() const;

  static constexpr std::size_t counters = 64;
  /// Returns a shared counter that a test may use for any purpose. All counters start at 0.
  std::atomic<std::int64_t>& counter(std::size_t index = 0);
  /// Sets a counter to `value`, unless the counter is already higher.
  void raise(std::size_t index, std::int64_t value);

 private:
  struct Content;
  Content* content_;
};

}  // namespace redlease::inline v0
