#pragma once
#include <functional>
#include <string>
#include <thread>

#include "cli/input/context.hpp"
#include "cli/terminal/status_line.hpp"

namespace redlease::cli {

/// One line about a wait, most important part first: the place of `waiter` in the queue, `what` ("waiting") and the
/// key, the holder, and how long it may still hold the lease.
std::string wait_line(std::string_view what, const LeaseKey&, const LeaseInfo&, std::string_view waiter);

/// "host:pid", the library's name for this process as holder or waiter.
std::string this_process();

/// While it lives, reports on stderr what a long wait is for. On a terminal it redraws one line each second. Otherwise
/// it prints a line after 5 s (after 1 s if the server cannot be reached) and then every minute. Prints nothing with
/// --quiet.
class Progress {
 public:
  /// Returns the line, or an empty text if there is nothing to report. It is called on another thread.
  using Describe = std::function<std::string(bool errors_only)>;

  Progress(const Context&, Describe);
  /// Reports who holds this lease.
  Progress(const Context&, const Client&, const LeaseKey&);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

 private:
  void report(bool errors_only);

  StatusLine line_;
  const Describe describe_;
  std::jthread reporter_;
};

}  // namespace redlease::cli
