#include "cli/input/lease_options.hpp"

#include <fmt/format.h>

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "cli/input/duration_option.hpp"
#include "cli/input/flags.hpp"
#include "cli/input/quantity.hpp"
#include "cli/terminal/output.hpp"
#include "cli/terminal/participant.hpp"

namespace redlease::cli {
namespace {

std::string busy_text(const std::string& key, const Busy& busy, const Error& error) {
  if (busy.shares > 0) return user_message(error);  // the library says why the share does not fit
  if (busy.may_be_data) return user_message(error);
  const std::string holder = busy.holder.empty() ? "another client" : participant(busy.holder);
  const std::string text =
      fmt::format("{} {} by {}", printable(key), busy.released ? "was released" : "is held", holder);
  if (!busy.remaining) return text + ", without an expiry";
  if (busy.released) return fmt::format("{} and stays busy for another {} (its min-hold)", text, show(*busy.remaining));
  return fmt::format("{}, for another {} unless renewed", text, show(*busy.remaining));
}

}  // namespace

bool reports_busy(int busy_exit) { return busy_exit != 0 || Screen(STDERR_FILENO).terminal; }

void AcquireReport::on_event(const Event& event) noexcept {
  // A server that evicts can let a job run twice. Most crontabs have --quiet, so that must not hide this warning.
  if (event.kind == Event::Kind::eviction_risk) print_error("warning: " + user_message(*event.error));
  if (event.kind == Event::Kind::tls_reload_failed) context_.remark("warning: " + user_message(*event.error));
  if (event.kind == Event::Kind::busy) key_ = event.key;
  if (event.kind == Event::Kind::wait_ended) progress_.reset();
  if (event.kind != Event::Kind::wait_started) return;
  key_ = event.key;
  try {
    if (reports_busy(busy_exit_)) progress_.emplace(context_, *client_, key_);
  } catch (const std::system_error&) {
    // Without a thread for it, the wait goes on in silence.
  }
}

// A quorum always uses scripts. An invalid request is left to the library, which refuses it before anything is sent.
bool AcquireReport::takes_without_script(const LeaseOptions& options) const {
  if (options.fenced || context_.on_quorum()) return false;
  return kind_ == Share::Kind::exclusive && !validate(options);
}

// A server that forbids scripts still grants a lease by SET, but that lease could be neither renewed nor released. So
// this renews with a token that holds nothing, which changes nothing at the server. It throws Failure if the server
// refuses the script, and returns false if the server has not said.
bool AcquireReport::try_renewal(const LeaseOptions& options) const {
  const LeaseOptions trial_options{.ttl = options.ttl, .op_timeout = options.op_timeout, .fenced = false};
  Lease trial = client_->adopt(key_, OwnerToken("redlease-trial-renewal"), trial_options);
  if (trial.renew() == RenewOutcome::lost) return true;
  const Error& error = trial.last_error();
  if (!error.is_final()) return false;
  throw failure(
      {error.code, "the lease would be lost at its first renewal, which was tried in advance: " + user_message(error)});
}

void AcquireReport::explain(AcquireOutcome outcome, const Error& error, const Busy* busy, int signal) const {
  if (signal != 0) throw interrupted(signal, "while waiting for " + printable(key_));
  if (outcome != AcquireOutcome::busy) throw failure(error);
  std::string text = busy_text(key_, *busy, error);
  const char* around = std::getenv("REDLEASE_KEY");
  if (around != nullptr && key_ == around) text += "; this process runs inside a redlease run for the same key";
  // A reader at a semaphore is a mistake, which --busy-exit must not hide.
  const bool is_mistake = busy->shares > 0 && kind_ != Share::Kind::exclusive && kind_ != busy->kind;
  if (is_mistake || busy_exit_ == number(Exit::busy)) throw Failure(Exit::busy, "busy", text);
  if (reports_busy(busy_exit_)) context_.remark(text);
  context_.print_json_error("busy", text);
}

void add_lease_options(CLI::App& app, LeaseOptions& options) {
  add_duration(app, "--ttl", options.ttl, "How long the lease lasts without a renewal; default 30s");
  add_duration(app, "--wait", options.wait, "How long to wait if the lease is busy; default 0", "forever");
  app.add_option("--label", options.label, "A note that show and ls display; up to 256 bytes")->type_name("TEXT");
  app.add_option_function<std::uint64_t>(
         "--fence-floor", [&options](std::uint64_t n) { options.fence_floor = FencingToken{n}; },
         "Make the fencing token higher than N")
      ->check(whole_number)
      ->type_name("N");
  app.add_flag_callback(
      "--no-fence", [&options] { options.fenced = false; },
      "Acquire with plain SET NX PX: cheaper, but without a fencing token or the holder's name");
}

void add_busy_exit(CLI::App& app, int& into) {
  app.add_option("--busy-exit", into, "The exit code if the lease is busy; default 75. Use 0 under cron")
      ->check(whole_number)
      ->check(CLI::Range(0, 255))
      ->type_name("CODE");
}

Lease lease_or_throw(BasicAcquireResult<Lease> result, const LeaseKey& key) {
  if (const Busy* const busy = result.busy())
    throw Failure(Exit::busy, "busy", busy_text(key.str(), *busy, result.error()));
  if (!result) throw failure(result.error());
  return *std::move(result);
}

void throw_unless_released(ReleaseOutcome outcome, const Lease& lease) {
  switch (outcome) {
    case ReleaseOutcome::released: return;
    case ReleaseOutcome::not_held: throw not_held(lease.key().str(), lease.loss());
    case ReleaseOutcome::unknown: throw Failure(Exit::unknown, "unknown_outcome", user_message(lease.last_error()));
    case ReleaseOutcome::unavailable: throw failure(lease.last_error());
  }
}

Failure not_held(const std::string& key, std::optional<LossCause> cause) {
  const std::string_view how = cause == LossCause::taken  ? "another client holds it now"
                               : cause == LossCause::gone ? "it has expired, or was released or broken"
                                                          : "it has expired";
  return {Exit::lost, "lost", fmt::format("{} is not held with this token: {}", printable(key), how)};
}

}  // namespace redlease::cli
