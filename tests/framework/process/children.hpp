#pragma once
#include <sys/types.h>

#include <cstddef>
#include <functional>
#include <vector>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// Forks `count` processes, each of which runs fn(index) and then calls _exit(0). If fn throws, the child prints the
/// message to stderr and exits with 1. The parent does not see a GoogleTest assertion that fails in a child, so throw
/// instead, or report through a SharedPage.
///
/// The children are killed when the thread that created them ends. If they start threads, create them before anything
/// that has a thread, such as a FaultProxy, ScriptedServer or Monitor. ThreadSanitizer does not allow new threads in
/// the child of a multithreaded process.
class Children {
 public:
  Children(int count, const std::function<void(int)>& fn);
  ~Children();  ///< kills the children that are still running
  Children(const Children&) = delete;
  Children& operator=(const Children&) = delete;

  void kill9(int index);  ///< kills a child with SIGKILL unless it has already ended, and waits until it is gone
  pid_t pid(int index) const { return pids_.at(static_cast<std::size_t>(index)); }

  /// Waits for all children, and kills those that are still running after `limit`. Returns each child's exit code, or
  /// the negated number of the signal that ended it.
  std::vector<int> wait(Millis limit = Millis(60'000));

 private:
  bool reap(std::size_t index, int options);

  std::vector<pid_t> pids_;
  std::vector<bool> reaped_;
  std::vector<int> statuses_;
};

/// Runs `count` children and waits for them. Returns each child's exit code, or the negated number of the signal that
/// ended it. A child that is still running after `limit` is killed, which gives -9.
std::vector<int> run_children(int count, const std::function<void(int)>& fn, Millis limit = Millis(60'000));

}  // namespace redlease::inline v0
