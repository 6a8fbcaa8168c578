#pragma once
#include <sys/types.h>

#include <string>
#include <vector>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// A minimal shell with job control, on a pseudo-terminal in a session of its own. It runs a single job, so that tests
/// can see how the tool behaves in the foreground, in the background and when suspended. The destructor kills the shell
/// and the job.
class JobShell {
 public:
  enum class Start {
    foreground,  ///< the job starts as the terminal's foreground process group
    background,  ///< the job starts in the background, as with "&"
    leader,      ///< there is no shell, and the tool is the session leader, as in `ssh -t host redlease …`
  };
  struct Job {
    std::vector<std::string> argv{};
    std::vector<std::string> env{};  ///< NAME=value entries, in addition to the test's own environment
    std::string stdout_file{};       ///< the file for standard output; if empty, it goes to the terminal
  };
  JobShell(const Job&, Start);
  ~JobShell();
  JobShell(const JobShell&) = delete;
  JobShell& operator=(const JobShell&) = delete;

  void type(const std::string&) const;
  void resize(unsigned short rows, unsigned short columns) const;
  /// Returns everything that has been written to the terminal so far.
  std::string output();
  /// Returns the job's state changes that the shell has seen so far, such as "stopped 20 exited 0".
  std::string reports();
  void fg() const;
  void bg() const;
  /// Returns the ID of the job's process group, which equals the tool's process ID.
  pid_t job() const { return job_; }
  /// Closes the terminal and waits for the tool to end. Use it only with Start::leader. Returns the tool's exit code,
  /// or the negated number of the signal that ended it. After ten seconds the tool is killed, which gives -9.
  int hang_up();
  /// Returns the terminal's foreground process group.
  pid_t foreground_group() const;

 private:
  int master_{-1}, orders_{-1}, report_fd_{-1};
  pid_t shell_{-1}, job_{-1};
  std::string output_, reports_;
};

}  // namespace redlease::inline v0
