// The command `wait`, which polls a lease until it is free, without acquiring it.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/sleep.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/commands.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/view/progress.hpp"
#include "redlease/detail/lease/inspect.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

int wait(const Context& context, const LeaseKey& key, Millis limit) {
  context.require_server();
  const StopOnSignal signals;
  Client client = context.client();
  const Deadline end = deadline_in(limit);
  const auto inspect = [&] { return detail::inspect_name(client, key, detail::InspectScope::summary); };
  std::optional<Progress> progress(std::in_place, context, key, inspect);
  // Polls faster at first, for leases that end soon, and later once a second.
  for (Millis backoff = 50ms;; backoff = std::min<Millis>(backoff * 2, 1'000ms)) {
    const auto info = inspect();
    // Check for a signal first. A script must not continue after Ctrl-C, even if the lease has just become free.
    if (signals.signal() != 0) throw interrupted(signals.signal(), "while waiting for " + printable(key.str()));
    if (info.has_value() && !info.value().held) break;
    if (!info.has_value() && info.error().is_final()) throw failure(info.error());
    const Deadline now = LeaseClock::now();
    if (now >= end) {
      progress.reset();
      if (!info.has_value()) throw failure(info.error());
      throw Failure(Exit::busy, "busy", wait_line("timed out waiting", key, info.value(), this_process()));
    }
    sleep_until(std::min(end, deadline_in(backoff, now)), signals.token());
  }
  if (context.json()) print_json({{"key", key.str()}, {"held", false}});
  return number(Exit::ok);
}

}  // namespace

void add_wait(CLI::App& app, Context& context) {
  struct Given {
    std::string key;
    Millis limit{forever};
  };
  auto given = std::make_shared<Given>();
  CLI::App* command = app.add_subcommand("wait", "Wait until a lease is free, without acquiring it");
  command->footer("redlease wait deploy --wait 5m");
  command->add_option("key", given->key, "The name of the lease")->required()->type_name("KEY");
  add_duration(*command, "--wait", given->limit, "How long to wait; default forever", "forever");
  command->callback(
      [&context, given] { context.action = [&context, given] { return wait(context, given->key, given->limit); }; });
}

}  // namespace redlease::cli
