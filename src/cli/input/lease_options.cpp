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
#include "lease/busy_shares.hpp"
#include "lease/guard_sequence.hpp"

namespace redlease::cli {
namespace {

// With --busy-exit 0 a busy lease is no news, and cron would mail the message.
bool reports_busy(int busy_exit) { return busy_exit != 0 || Screen(STDERR_FILENO).terminal; }

std::string busy_reason(const Busy& busy, const Share& wanted) {
  const std::string holder = busy.holder.empty() ? "another" : participant(busy.holder);
  if (busy.shares > 0) return detail::busy_shares_text(busy, holder, wanted);
  const std::string text = fmt::format("{} by {}", busy.given_back ? "was given back" : "is held", holder);
  if (!busy.remaining) return text + ", without an expiry";
  if (busy.given_back)
    return fmt::format("{} and stays busy for another {}, its min-hold", text, show(*busy.remaining));
  return fmt::format("{}, for another {} unless renewed", text, show(*busy.remaining));
}

// Tells the user about one acquisition: its progress, and why it failed.
class AcquireReport {
 public:
  AcquireReport(const Context& context, const LeaseKey& key, const Share& wanted, int busy_exit)
      : context_(context), wanted_(wanted), busy_exit_(busy_exit), key_(key.str()) {}

  void on_wait(Client& client, const LeaseKey& key) {
    key_ = key.str();
    if (reports_busy(busy_exit_)) progress_.emplace(context_, client, key);
  }

  template <class Owner, class Outcome>
  std::optional<Owner> finish(Outcome result, int signal) {
    using Owned = std::optional<Owner>;
    progress_.reset();
    if (signal != 0 && result.outcome() != AcquireOutcome::acquired) {
      throw interrupted(signal, "while waiting for " + printable(key_));
    }
    return std::move(result).match([](Owner owner) { return Owned(std::move(owner)); },
                                   [this](const Busy& busy) {
                                     on_busy(busy);
                                     return Owned();
                                   },
                                   [](const auto& unknown) -> Owned {  // dropping a claim withdraws it
                                     throw Failure(Exit::unknown, "unknown_outcome",
                                                   user_message(error_of(unknown)) + ". Here it is withdrawn");
                                   },
                                   [](const Unavailable& unavailable) -> Owned { throw failure(unavailable.error); });
  }

 private:
  static const Error& error_of(const Claim& claim) { return claim.error(); }
  static const Error& error_of(const Unknown& unknown) { return unknown.error; }

  void on_busy(const Busy& busy) const {
    std::string text = fmt::format("{} {}", printable(key_), busy_reason(busy, wanted_));
    const char* around = std::getenv("REDLEASE_KEY");
    if (around != nullptr && key_ == around) text += "; this process was started by redlease run for it";
    if (busy_exit_ == number(Exit::busy)) throw Failure(Exit::busy, "busy", text);
    if (reports_busy(busy_exit_)) context_.remark(text);
    context_.print_json_error("busy", text);
  }

  const Context& context_;
  const Share wanted_;
  const int busy_exit_;
  std::string key_;  // the name that was requested last
  std::optional<Progress> progress_;
};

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

std::optional<Lease> lease_or_explain(const Context& context, Client& client, const LeaseKey& key,
                                      const LeaseOptions& options, const StopOnSignal& signals, int busy_exit) {
  AcquireReport report(context, key, Share{}, busy_exit);
  report.on_wait(client, key);
  auto result = client.acquire(key, options, signals.token());
  return report.finish<Lease>(std::move(result), signals.signal());
}

std::optional<GuardSet<LeaseGuard>> guards_or_explain(const Context& context, Client& client,
                                                      const detail::Wanted& wanted, const LeaseOptions& options,
                                                      const StopOnSignal& signals, int busy_exit) {
  AcquireReport report(context, wanted.keys.front(), wanted.share, busy_exit);
  const auto on_wait = [&](const LeaseKey& key) { report.on_wait(client, key); };
  auto result = detail::acquire_guard_set(client, wanted, options, signals.token(), on_wait);
  return report.finish<GuardSet<LeaseGuard>>(std::move(result), signals.signal());
}

Lease lease_or_throw(const Context& context, AcquireResult result, const LeaseKey& key) {
  return *AcquireReport(context, key, Share{}, number(Exit::busy)).finish<Lease>(std::move(result), 0);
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
