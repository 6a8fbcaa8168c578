#pragma once
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "framework/test_kit.hpp"
#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// Records the requests of one contender and their outcomes. All contenders append to the same file, which
/// write_history() reads.
class Journal {
 public:
  enum Step : std::uint8_t {
    begins,    ///< a client starts; if a killed client of the same name held a lease, it did so until `when`
    asks,      ///< the client sends an acquire
    granted,   ///< the acquire succeeded, and the client holds the lease at `when`
    refused,   ///< the acquire was certainly not granted
    unclear,   ///< the acquire or release may or may not have been executed
    releases,  ///< the client sends a release for a lease that it held until `when`
    released,
    lost,  ///< the client stopped considering itself the holder at `when`
  };

  /// If `file` is empty, nothing is recorded. If an earlier client with this name was killed while it held a lease,
  /// `until` is that lease's deadline.
  Journal(const std::string& file, std::string name, Deadline until) : name_(std::move(name)) {
    if (file.empty()) return;
    file_ = TestFd(::open(file.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
    if (!file_) throw_errno("open " + file);
    note(begins, until);
  }

  void ask(const std::string& key) { note(asks, Deadline::max(), key); }
  /// Appends one line with a single write(), so that the lines of different processes do not mix. If `when` is in the
  /// future, the current time is recorded instead.
  void note(Step step, Deadline when = Deadline::max(), const std::string& key = "-", std::uint64_t fence = 0) {
    if (!file_) return;
    const Deadline now = LeaseClock::now();
    std::string line = name_;
    for (const Deadline time : {now, std::min(when, now)})
      line += ' ' + std::to_string(time.time_since_epoch().count());
    line += ' ' + std::to_string(step) + ' ' + std::to_string(fence) + ' ' + key + '\n';
    if (::write(file_.get(), line.data(), line.size()) < 0) throw_errno("write to the journal");
  }

 private:
  const std::string name_;
  TestFd file_;
};

/// Merges all journals in `folder` into one history in Jepsen's format (see scripts/chaos). Each key
/// is prefixed with the file name of its journal. Throws std::runtime_error if `file` cannot be written.
void write_history(const std::string& folder, const std::string& file);

}  // namespace redlease::inline v0
