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

/// The requests of one contender, and their outcomes. All clients write to one file, for write_history().
class Journal {
 public:
  enum Step : std::uint8_t {
    begins,    ///< a client. If the last one with this name was killed while it held a lease, it held it until `when`
    asks,      ///< for a lease
    granted,   ///< and it holds the lease at `when`
    refused,   ///< certainly not granted
    unclear,   ///< an acquire or a release may have been executed
    releases,  ///< what it held until `when`
    released,
    lost,  ///< since `when`, it no longer considers itself the holder
  };

  /// An empty file name: nothing is written. `until` is the time of a client that was killed and had this name.
  Journal(const std::string& file, std::string name, Deadline until) : name_(std::move(name)) {
    if (file.empty()) return;
    file_ = TestFd(::open(file.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
    if (!file_) throw_errno("open " + file);
    note(begins, until);
  }

  void ask(const std::string& key) { note(asks, Deadline::max(), key); }
  /// One write, so that lines of several processes do not mix. `when` is now, if it is later.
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

/// Writes one history of all journals in this folder, in Jepsen's format: see docs/internals/verification.md. The
/// name of each journal is put before its keys. Throws std::runtime_error if the file cannot be written.
void write_history(const std::string& folder, const std::string& file);

}  // namespace redlease::inline v0
