#pragma once
#include <sys/types.h>

#include <atomic>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "tool.hpp"

namespace redlease::inline v0 {

/// Runs the redlease executable on a pseudo-terminal of its own. The destructor kills it if it is still running.
class Terminal {
 public:
  Terminal(const std::vector<std::string>& arguments, const std::string& url, unsigned short rows = 24,
           unsigned short columns = 80);
  ~Terminal();
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  pid_t pid() const { return pid_; }
  void signal(int) const;
  void type(const std::string& keys) const;
  /// Returns whether the terminal echoes keys and edits lines, which is the mode that a shell expects to get back.
  bool in_line_mode() const;
  void resize(unsigned short rows, unsigned short columns) const;
  /// Returns everything that the tool has written to the terminal so far.
  std::string output() const;
  /// Returns the lines of the last complete frame that the tool has drawn, without escape sequences such as colours.
  std::vector<std::string> screen() const;
  /// Waits for the tool to end, and returns its exit code or the negated number of the signal that ended it. After
  /// `limit` the tool is killed, which gives -9.
  int wait(Millis limit = Millis(20'000));

 private:
  pid_t pid_{-1};
  int master_{-1};
  mutable std::mutex mutex_;
  std::string output_;
  std::atomic<bool> drained_{false};
  std::jthread reader_;
};

}  // namespace redlease::inline v0
