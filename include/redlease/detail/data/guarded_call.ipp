#include "redlease/detail/data/guarded_call.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/base/loss.hpp"
#include "redlease/detail/data/command_check.hpp"
#include "redlease/detail/data/fake_store.hpp"

namespace redlease::inline v0::detail {
namespace {

// An op_timeout is chosen for small requests, so one with large values gets this many of them.
constexpr int timeouts_for_bulk = 4;

Error lost_for_good(Error error) {
  error.code = Errc::lost;
  error.needs_new_lease = true;
  return error;
}

Replies replies_not_kept(std::size_t count) {
  return Replies(count, CommandReply::from_error("the write is done, but its replies were too large to be kept"));
}

Event::Kind event_for(const Error& error) noexcept {
  if (error.code == Errc::command_failed) return Event::Kind::write_failed;
  if (error.code == Errc::unconfirmed) return Event::Kind::write_unconfirmed;
  return error.code == Errc::unknown_outcome ? Event::Kind::write_unknown : Event::Kind::write_refused;
}

}  // namespace

GuardedCall::GuardedCall(Core& core, std::string_view call, Use use, const LeaseKey& key, Result<HeldLeases> leases,
                         CommandList commands)
    : core_(core), call_(call), is_write_(use == Use::write), key_(key), commands_(commands) {
  if (!leases.has_value()) {
    error_ = lost_for_good(leases.error());
    return;
  }
  leases_.emplace(std::move(leases).value());
  if (&leases_->core() != &core) {
    throw std::invalid_argument(
        fmt::format("redlease: {} for lease {}: it is another Client's. Use that Client or a copy of it", call,
                    in_quotes(key.str())));
  }
  script_.emplace(call, use, *leases_, commands);
}

std::string_view GuardedCall::precede_release() noexcept {
  precedes_release_ = true;
  leases_->on_renewals_ended();
  return script_->keys().back();
}

Result<Replies> GuardedCall::block(const std::stop_token& stop) {
  try {
    core_.run([&](Backend&) { return run(stop); });
  } catch (...) {
    if (is_write_ && leases_) leases_->give_up();  // memory has run out, perhaps after the write was sent
    throw;
  }
  return finish();
}

Task<Unit> GuardedCall::run(const std::stop_token& stop) {
  begun_ = core_.reported_at();
  if (!leases_) co_return Unit{};
  Loop& loop = core_.backend().loop();
  give_up_at_ = loop.cached_now() + leases_->write_timeout();
  if (is_write_) script_->set_deadline(leases_->write_deadline());
  LeaseClock::duration timeout = leases_->first().op_timeout;
  Backoff backoff(Millis(5), Millis(250));
  for (;;) {
    // A write in doubt is repeated even without the lease, since only the server can say what became of it.
    if (!is_in_doubt_ && !ran_ && leases_->is_lost()) {
      std::string reason = "it has ended during this call";
      if (error_.code) reason += ". The last attempt failed: " + error_.detail;
      error_ = lost_for_good(no_longer_held(key_.str(), core_.server, reason));
      break;
    }
    const Deadline timeout_ends = loop.cached_now() + (script_->is_bulk() ? timeouts_for_bulk * timeout : timeout);
    const Cancellation cancellation{std::min(timeout_ends, give_up_at_), stop};
    GuardedReply reply = co_await attempt(cancellation);
    const Next next = on_reply(reply);
    if (next == Next::end) break;
    if (next == Next::repeat) continue;

    // Slow commands or a slow network must not keep every attempt from being answered.
    if (loop.now() >= timeout_ends) timeout *= 2;
    const Cancellation whole_call{give_up_at_, stop};
    co_await loop.sleep_until(loop.cached_now() + loop.jittered(backoff.next()), whole_call);
    if (stop.stop_requested() && error_.code != Errc::cancelled)
      error_ = {Errc::cancelled, "a stop was requested. The last attempt failed: " + error_.detail};
    if (loop.expired(whole_call) || (!is_in_doubt_ && !ran_ && leases_->may_have_expired())) break;
  }
  co_return Unit{};
}

Task<GuardedReply> GuardedCall::attempt(const Cancellation& cancellation) {
  Backend& backend = core_.backend();
  if (!backend.is_in_process()) {
    const GuardedRequest request =
        script_->request(is_write_ ? GuardedRequest::Kind::write : GuardedRequest::Kind::read);
    co_return co_await backend.run_guarded(request, cancellation);
  }
  if (cancellation.stop.stop_requested()) co_return GuardedReply{.error = not_sent(core_.server, /*stopped=*/true)};
  GuardedReply reply;
  const auto run_commands = [&] { reply = run_in_store(*leases_, commands_); };
  co_await backend.loop().on_caller(run_commands);
  co_return std::move(reply);
}

GuardedCall::Next GuardedCall::on_reply(GuardedReply& reply) {
  using enum GuardedReply::Outcome;
  if (is_write_ && reply.is_in_doubt) is_in_doubt_ = true;
  switch (reply.outcome) {
    case done:
      if (reply.error.code) unconfirmed_replies_ = reply.replies;
      return on_commands_run(std::move(reply.replies), reply.error);
    case not_kept:
      return on_commands_run(unconfirmed_replies_.value_or(replies_not_kept(commands_.size())), reply.error);
    case large:
      if (script_->is_bulk()) {
        return on_not_done({Errc::unsupported, fmt::format("the replies of {} have more than {} MiB, or more than 7 "
                                                           "levels of arrays. Read the data in parts",
                                                           core_.server, max_value_size >> 20)});
      }
      if (is_write_) (void)on_commands_run(replies_not_kept(commands_.size()), reply.error);
      script_->use_bulk_connection();
      return Next::repeat;
    case failed: return is_write_ ? on_commands_run(failure_in(reply), reply.error) : on_not_done(failure_in(reply));
    case refused:
      return on_not_done(server_says(reply.text.starts_with("NOPERM") ? Errc::denied : Errc::unsupported, reply));
    case gone:
    case taken: loss_ = leases_->loss_in(reply); return on_not_done(lost_for_good(leases_->error_for(*loss_)));
    case too_old: return on_too_old(reply);
    case started:
      is_in_doubt_ = true;
      error_ = server_says(Errc::server_error, reply);
      return Next::end;
    case no_answer: break;
  }
  error_ = std::move(reply.error);
  return error_.is_final() && !is_in_doubt_ ? Next::end : Next::back_off;
}

// If the confirmation itself got no answer, the write is repeated, which finds its record at whichever server has the
// key by then.
GuardedCall::Next GuardedCall::on_commands_run(Result<Replies> result, const Error& unconfirmed) {
  is_in_doubt_ = false;
  if (!unconfirmed.code) {
    ran_ = std::move(result);
    return Next::end;
  }
  Error error = result.has_value() ? Error{Errc::unconfirmed, "the write is done"} : result.error();
  error.detail = with_sentence(std::move(error.detail), "A failover can undo that, because " + unconfirmed.detail);
  ran_ = std::move(error);
  if (unconfirmed.code == Errc::too_few_acks || unconfirmed.is_final()) return Next::end;
  may_have_failed_over_ = true;
  return Next::back_off;
}

// The server's clock is far ahead of what the lease has learned of it. A later deadline is safe only if no attempt can
// have run, because the record of one that has may have expired.
GuardedCall::Next GuardedCall::on_too_old(const GuardedReply& reply) {
  error_ = {Errc::timed_out, fmt::format("the write has reached {} after its deadline, and was refused", core_.server)};
  if (is_in_doubt_ || ran_) return Next::end;
  const auto time_to_go = time_left(give_up_at_, core_.backend().loop().cached_now());
  script_->set_deadline(Millis(std::clamp<std::int64_t>(reply.number, 0, std::int64_t{1} << 53)) +
                        std::chrono::ceil<Millis>(time_to_go));
  return Next::back_off;
}

// The server has recorded this answer, so it holds for all attempts. If one has run before, a failover has undone it.
GuardedCall::Next GuardedCall::on_not_done(Error error) {
  ran_.reset();
  is_in_doubt_ = false;
  error_ = std::move(error);
  return Next::end;
}

Error GuardedCall::server_says(Errc code, const GuardedReply& reply) const {
  return {code, fmt::format("{} answered {}", core_.server, reply.text)};
}

Error GuardedCall::failure_in(const GuardedReply& reply) const {
  Error error = server_says(is_write_ ? Errc::command_failed : Errc::server_error, reply);
  if (reply.number < 1 || reply.number > std::ssize(commands_)) return error;
  if (is_write_) error.failed_command = static_cast<std::uint32_t>(reply.number);
  std::vector<std::string_view> keys;
  (void)check_command(commands_[static_cast<std::size_t>(reply.number - 1)], /*in_cluster=*/false, keys);
  const std::string key = keys.empty() ? "no key" : "the key " + in_quotes(keys.front().substr(0, LeaseKey::max_size));
  error.detail += fmt::format(". That {} has {}", is_write_ ? "write" : "read", key);
  return error;
}

Error GuardedCall::unknown(const Error& last) const {
  leases_->give_up();
  return {Errc::unknown_outcome,
          "the write may have been done, so its lease is given up. Acquire it again, and look whether the write is "
          "there before you redo it. The last attempt: " +
              last.detail};
}

Result<Replies> GuardedCall::finish() {
  Loop::assert_none_locked();
  if (loss_) leases_->on_not_held(*loss_);
  if (precedes_release_ && may_have_failed_over_) leases_->withdraw();  // the release may have been undone too
  if (ran_ && ran_->has_value()) return *std::move(ran_);

  const bool was_stopped = error_.code == Errc::cancelled;
  Error error = std::move(error_);
  if (ran_) {
    // If a failover has undone the write, the repeat in doubt could do it again after a later read.
    if (is_in_doubt_) leases_->give_up();
    error = ran_->error();
  } else if (is_in_doubt_) {
    error = unknown(error);
  } else if (is_write_) {
    error.detail = with_sentence(std::move(error.detail), "The write was not done");
  }
  error = named(call_, key_.str(), std::move(error));
  if (!is_write_) return error;
  report(error, was_stopped);
  return as_write_error(std::move(error));
}

Error GuardedCall::abort(std::string_view why) const {
  const Error error{Errc::cancelled, fmt::format("{} while it waited for {}", why, core_.server)};
  return named(call_, key_.str(), is_write_ && leases_ ? as_write_error(unknown(error)) : error);
}

// The observers must not blame the server for what a stop request has caused.
void GuardedCall::report(Error error, bool was_stopped) const noexcept {
  if (!core_.observer) return;
  const Event::Kind kind = event_for(error);
  if (was_stopped) error.code = Errc::cancelled;
  Event event{.kind = kind,
              .key = key_.str(),
              .holder = core_.holder.get(),
              .elapsed = core_.reported_at() - begun_,
              .error = &error};
  if (leases_) leases_->describe(event);
  core_.report(event);
}

}  // namespace redlease::inline v0::detail
