#pragma once
// The messages that tell the user what `run`, `acquire` or `wait` is waiting for. The main thread is blocked in the
// wait, so a Progress prints them from a thread of its own.
#include <functional>
#include <string>
#include <thread>

#include "cli/input/context.hpp"
#include "cli/view/status_line.hpp"

namespace redlease::cli {

/// Describes a wait in one line, such as "place 2 of 3, waiting for KEY: held by host:pid ...". The most important part
/// comes first, because a terminal may cut the line. `what` is the verb, here "waiting". `waiter` is the "host:pid"
/// whose place in the queue is shown.
std::string wait_line(std::string_view what, const LeaseKey&, const LeaseInfo&, std::string_view waiter);

/// Returns "host:pid", the name under which the library records this process as a holder or waiter.
std::string this_process();

/// While it lives, reports on stderr what a long wait is for. On a terminal it redraws one line each second. Otherwise
/// it prints a line after 5 s (after 1 s if the server cannot be reached) and then every minute. Prints nothing with
/// --quiet.
class Progress {
 public:
  /// Whether a progress message is wanted in any case, or only if the server cannot be queried.
  enum class Scope { everything, errors_only };
  /// A callback that returns the progress message, or an empty text to print none. It runs on the Progress's thread.
  using Describe = std::function<std::string(Scope)>;
  /// A callback that asks the server about a lease. It runs on the Progress's thread.
  using Inspect = std::function<Result<LeaseInfo>()>;

  Progress(const Context&, Describe);
  /// Reports who holds this lease.
  Progress(const Context&, const LeaseKey&, Inspect);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

 private:
  void report(Scope);

  StatusLine line_;
  const Describe describe_;
  std::jthread reporter_;
};

}  // namespace redlease::cli
