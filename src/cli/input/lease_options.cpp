#include "cli/input/lease_options.hpp"

#include <fmt/format.h>

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <utility>

#include "cli/input/duration_option.hpp"
#include "cli/input/flags.hpp"
#include "cli/input/quantity.hpp"
#include "cli/terminal/output.hpp"
#include "cli/terminal/participant.hpp"
#include "cli/terminal/progress.hpp"

namespace redlease::cli {
namespace {

// With --busy-exit 0 a busy lease is no news, and cron would mail the message.
bool reports_busy(int busy_exit) { return busy_exit != 0 || Screen(STDERR_FILENO).terminal; }

}  // namespace

void add_lease_options(CLI::App& app, LeaseOptions& options) {
  add_duration(app, "--ttl", options.ttl, "How long the server keeps the lease without a renewal; default 30s");
  add_duration(app, "--wait", options.wait, "How long to wait while another holds it; default 0", "forever");
  app.add_option("--label", options.label, "Shown to whoever looks at the lease; up to 256 bytes")->type_name("TEXT");
  app.add_option_function<std::uint64_t>(
         "--fence-floor", [&options](std::uint64_t n) { options.fence_floor = FencingToken{n}; },
         "The fence of this lease will be higher than this")
      ->check(missing_number)
      ->type_name("NUMBER");
}

void add_busy_exit(CLI::App& app, int& into) {
  app.add_option("--busy-exit", into, "The exit code if another holds it; default 75, 0 for cron")
      ->check(CLI::Range(0, 255))
      ->type_name("CODE");
}

AcquireResult acquire_and_report(const Context& context, Client& client, const LeaseKey& key,
                                 const LeaseOptions& options, const std::stop_token& stop, int busy_exit) {
  std::optional<Progress> progress;
  if (reports_busy(busy_exit)) progress.emplace(context, client, key);
  return client.acquire(key, options, stop);
}

std::optional<Lease> lease_or_explain(const Context& context, AcquireResult result, const LeaseKey& key, int signal,
                                      int busy_exit) {
  if (signal != 0 && result.outcome() != AcquireOutcome::acquired) {
    throw interrupted(signal, "while waiting for " + printable(key.str()));
  }
  return std::move(result).match(
      [](Lease lease) { return std::optional(std::move(lease)); },
      [&](const Busy& busy) -> std::optional<Lease> {
        std::string text =
            fmt::format("{} {} by {}", printable(key.str()), busy.given_back ? "was given back" : "is held",
                        busy.holder.empty() ? "another" : participant(busy.holder));
        text += !busy.remaining   ? ", without an expiry"
                : busy.given_back ? fmt::format(" and stays busy for another {}, its min-hold", show(*busy.remaining))
                                  : fmt::format(", for another {} unless renewed", show(*busy.remaining));
        const char* around = std::getenv("REDLEASE_KEY");
        if (around != nullptr && key.str() == around) text += "; this process was started by redlease run for it";
        if (busy_exit != number(Exit::busy)) {
          if (reports_busy(busy_exit)) context.remark(text);
          context.print_json_error("busy", text);
          return std::nullopt;
        }
        throw Failure(Exit::busy, "busy", text);
      },
      [](Claim claim) -> std::optional<Lease> {  // dropping it withdraws it
        throw Failure(Exit::unknown, "unknown_outcome", user_message(claim.error()) + ". Here it is withdrawn");
      },
      [](const Unavailable& unavailable) -> std::optional<Lease> { throw failure(unavailable.error); });
}

void give_back(Lease& lease) {
  switch (lease.release()) {
    case ReleaseOutcome::released: return;
    case ReleaseOutcome::not_held: throw not_held(lease.key().str(), lease.loss());
    case ReleaseOutcome::unknown: throw Failure(Exit::unknown, "unknown_outcome", user_message(lease.last_error()));
    case ReleaseOutcome::unavailable: throw failure(lease.last_error());
  }
}

Failure not_held(const std::string& key, std::optional<LossCause> cause) {
  const std::string_view how = cause == LossCause::taken  ? "another holds it now"
                               : cause == LossCause::gone ? "it is free: it has expired, or was given back or broken"
                                                          : "its ttl has passed";
  return {Exit::lost, "lost", fmt::format("{} is not held with this token: {}", printable(key), how)};
}

}  // namespace redlease::cli
