#include "cli/commands/lease_options.hpp"

#include <fmt/format.h>

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/base/participant.hpp"
#include "cli/base/quantity.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/input/number_option.hpp"

namespace redlease::cli {
namespace {

std::string busy_text(const std::string& key, const Busy& busy, const Error& error) {
  // If readers or the holders of a semaphore have the lease, the library's message already explains the conflict.
  if (busy.shares > 0) return user_message(error);
  if (busy.may_be_data || busy.holder == lock_delay_holder) return user_message(error);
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
  // A server that evicts keys can lose a lease and let a job run twice. This warning is printed even with --quiet,
  // because most crontabs use that option.
  if (event.kind == Event::Kind::eviction_risk) print_error("warning: " + user_message(*event.error));
  if (event.kind == Event::Kind::tls_reload_failed) context_.printer().remark("warning: " + user_message(*event.error));
  if (event.kind == Event::Kind::busy) key_ = event.key;
  if (event.kind == Event::Kind::wait_ended) progress_.reset();
  if (event.kind != Event::Kind::wait_started) return;
  key_ = event.key;
  try {
    const auto inspect = [client = *client_, key = key_] { return client.inspect(key); };
    if (reports_busy(busy_exit_)) progress_.emplace(context_, key_, inspect);
  } catch (const std::system_error&) {
    // The thread for progress messages could not be started. The wait works without them.
  }
}

// Whether the library will acquire this lease with a plain SET rather than a Lua script. A quorum always uses scripts.
// For invalid options the answer is false, because the library will refuse them without sending anything.
bool AcquireReport::takes_without_script(const LeaseOptions& options) const {
  if (options.fenced || context_.on_quorum()) return false;
  return kind_ == Share::Kind::exclusive && !validate(options);
}

// Checks that the server allows the renewal script. A server that forbids scripts still grants a lease by plain SET,
// but that lease could be neither renewed nor released. The check renews with a made-up owner token, so it changes
// nothing. Returns true if the script ran, and false after a temporary error. Throws Failure if the server refuses it.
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
  const char* outer_key = std::getenv("REDLEASE_KEY");
  if (outer_key != nullptr && key_ == outer_key) text += "; this process runs inside a redlease run for the same key";
  // --busy-exit must not hide a mistake that keeps the name busy. One such mistake is to use a name both for readers
  // and as a semaphore. Another is to use the key of some data as a name: a cron job would then never run, and never
  // report that. The same holds for a lease that has lost its expiry in a restore.
  const bool is_other_kind =
      busy->shares > 0 && kind_ != Share::Kind::exclusive && kind_ != busy->kind && busy->holder != lock_delay_holder;
  const bool is_mistake = is_other_kind || busy->may_be_data || !busy->remaining;
  if (is_mistake || busy_exit_ == number(Exit::busy)) throw Failure(Exit::busy, "busy", text);
  if (reports_busy(busy_exit_)) context_.printer().remark(text);
  context_.printer().json_error("busy", text);
}

void add_lease_options(CLI::App& app, LeaseOptions& options) {
  add_duration(app, "--ttl", options.ttl, "How long the lease lasts without a renewal; default 30s");
  add_duration(app, "--wait", options.wait, "How long to wait if the lease is busy; default 0", "forever");
  app.add_option("--label", options.label, "A note that show and ls display; up to 256 bytes")->type_name("TEXT");
  const auto set_floor = [&options](std::uint64_t n) { options.fence_floor = FencingToken{n}; };
  add_number<std::uint64_t>(app, "--fence-floor", set_floor, "Make the fencing token higher than N");
  app.add_flag_callback(
      "--no-fence", [&options] { options.fenced = false; },
      "Acquire with plain SET NX PX: cheaper, but without a fencing token or the holder's name");
}

void add_busy_exit(CLI::App& app, int& into) {
  const auto set_code = [&into](int code) {
    if (code > 255) throw CLI::ValidationError("--busy-exit", "an exit code is from 0 to 255");
    into = code;
  };
  add_number<int>(app, "--busy-exit", set_code, "The exit code if the lease is busy; default 75")->type_name("CODE");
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
    case ReleaseOutcome::unknown: throw unknown_outcome(lease.last_error());
    case ReleaseOutcome::unavailable: throw failure(lease.last_error());
  }
}

Failure not_held(const std::string& key, std::optional<LossCause> cause) {
  std::string_view how = "it has expired";
  if (cause == LossCause::taken) how = "another client holds it now";
  if (cause == LossCause::gone) how = "it has expired, or was released or broken";
  return {Exit::lost, "lost", fmt::format("{} is not held with this token: {}", printable(key), how)};
}

}  // namespace redlease::cli
