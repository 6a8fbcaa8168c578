// The command `watch`. It polls the leases of a server, and passes their state and their changes to a View for display.
#include <unistd.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/sleep.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/commands.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/leases/follower.hpp"
#include "cli/view/watch_view.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

struct WatchInput {
  std::string pattern{"*"};
  Millis interval{1'000}, limit{forever};
};

// Remembers the state of each key from the previous poll, in order to tell the View what has changed.
class WatchedLeases {
 public:
  void see(std::vector<Look> looks, View& view) {
    for (Look& look : looks) {
      const auto found = at_.find(look.key);
      const LeaseInfo free;
      const LeaseInfo* before = nullptr;
      Millis elapsed = 0ms;
      if (found != at_.end()) {
        before = &leases_.at(look.key);
        // Assume the longest time that can have passed between the two polls. Otherwise a slow reply could make an
        // expiry look like a release.
        elapsed = std::chrono::floor<Millis>(look.at + look.margin - found->second);
      } else if (!first_) {
        // The previous poll did not find this key in use, so it counts as having been free.
        before = &free;
      }
      LeaseInfo now = std::move(look.info).value_or(LeaseInfo{});
      for (const Change& change : changes(before, now, elapsed)) view.changed(look.key, change);
      at_[look.key] = look.at - look.margin;
      leases_[look.key] = std::move(now);
    }
    first_ = false;
    std::erase_if(leases_, [&](const auto& lease) {
      const bool over = !lease.second.held && lease.second.waiters == 0;
      if (over) at_.erase(lease.first);
      return over;
    });
    view.round(leases_);
  }

 private:
  std::map<std::string, LeaseInfo> leases_;
  // For each key in leases_, the earliest time at which the server can have read the state that is stored there.
  std::map<std::string, Deadline> at_;
  bool first_{true};
};

int follow_leases(const Context& context, const WatchInput& given) {
  if (given.interval < 10ms) throw Failure(Exit::usage, "usage", "--interval must be at least 10ms");
  const StopOnSignal signals;
  std::stop_source stop;  // stopped when a signal arrives or the user presses q
  const std::stop_callback on_signal(signals.token(), [&] { stop.request_stop(); });
  const auto exit_code = [&] { return signals.signal() != 0 ? 128 + signals.signal() : number(Exit::ok); };
  Client client = context.client();
  const Deadline end = deadline_in(given.limit);
  Follower follower(context, client, {}, given.pattern, end);
  WatchedLeases known;
  std::unique_ptr<View> view;
  for (;;) {
    const Deadline begun = LeaseClock::now();
    try {
      auto looks = follower.round(stop.get_token());
      if (stop.stop_requested()) return exit_code();
      // The view is created only after the first successful poll. The live table takes over the whole terminal, and an
      // error at startup should appear on the normal screen.
      if (!view) {
        const bool table = Screen(STDOUT_FILENO).movable && !context.json();
        view = table ? table_view(context, given.pattern, stop) : line_view(context);
      }
      view->show_error({});
      known.see(std::move(looks), *view);
    } catch (const Failure& failure) {
      if (stop.stop_requested()) return exit_code();
      if (!view || !failure.is_transient) throw;
      view->show_error(failure.what());
    }
    // Pause for at least as long as this poll took, to limit the load on the server.
    const Deadline now = LeaseClock::now();
    const Deadline next = std::min(end, std::max(deadline_in(given.interval, begun), now + (now - begun)));
    while (LeaseClock::now() < next && !stop.stop_requested()) {
      sleep_until(std::min(next, LeaseClock::now() + 100ms), stop.get_token());
      if (!view->idle()) return number(Exit::ok);
    }
    if (stop.stop_requested() || LeaseClock::now() >= end) return exit_code();
  }
}

int watch(const Context& context, const WatchInput& given) {
  return run_while_read([&] { return follow_leases(context, given); });
}

}  // namespace

void add_watch(CLI::App& app, Context& context) {
  auto given = std::make_shared<WatchInput>();
  CLI::App* command = app.add_subcommand("watch", "Show held leases live, those with the most waiters first; q quits");
  command->footer("redlease watch 'order:*' --interval 500ms");
  command->add_option("pattern", given->pattern, "The names to watch, with wildcards (*, ?, [a-z]); default all")
      ->type_name("PATTERN");
  add_duration(*command, "--interval", given->interval, "How often to poll; default 1s");
  add_duration(*command, "--for", given->limit, "How long to watch; default forever", "forever");
  command->callback([&context, given] { context.action = [&context, given] { return watch(context, *given); }; });
}

}  // namespace redlease::cli
