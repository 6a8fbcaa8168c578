#include "redlease/detail/data/guarded_call.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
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
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

// An op_timeout is chosen for small requests, and a server or replica needs longer to process large values.
constexpr int timeouts_for_bulk = 4;

Error lost_for_good(Error error) {
  error.code = Errc::lost;
  error.needs_new_lease = true;
  return error;
}

std::string quoted_key(std::string_view key) { return in_quotes(key.substr(0, LeaseKey::max_size)); }

Event::Kind event_for(const Error& error) noexcept {
  if (error.code == Errc::command_failed) return Event::Kind::write_failed;
  if (error.code == Errc::unconfirmed) return Event::Kind::write_unconfirmed;
  return error.code == Errc::unknown_outcome ? Event::Kind::write_unknown : Event::Kind::write_refused;
}

}  // namespace

GuardedCall::GuardedCall(Core& core, Use use, const LeaseKey& key, Result<HeldLeases> leases, CommandList commands)
    : core_(core), use_(use), name_(key.str()), commands_(commands) {
  if (!leases.has_value()) {
    error_ = lost_for_good(leases.error());
    return;
  }
  leases_.emplace(std::move(leases).value());
  if (&leases_->core() != &core) {
    throw std::invalid_argument(
        fmt::format("redlease: {} for lease {}: it is another Client's. Use that Client or a copy of it", use.call(),
                    in_quotes(name_)));
  }
  checked_.emplace(core, use, leases_->for_request(), commands);
  (void)core.services.get();  // run() needs them, and they must not be created under the loop's lock
}

GuardedCall::GuardedCall(Core& core, const Commands& commands) : core_(core), use_{}, commands_(commands) {
  checked_.emplace(core, use_, std::span<const GuardedLease>(), commands_);
  const std::span<const std::string_view> keys = checked_->request().keys;
  if (!keys.empty()) name_ = keys.front().substr(0, LeaseKey::max_size);
}

Result<Replies> GuardedCall::block(const std::stop_token& stop) {
  core_.run([&](Backend&) { return run(stop); });
  return finish();
}

Task<Unit> GuardedCall::run(const std::stop_token& stop) {
  begun_ = core_.reported_at();
  if (!checked_) co_return Unit{};
  try {
    co_await repeat_until_answered(stop);
    if (use_.is_write && status_.leaves_useless_record() && !core_.backend().is_in_process()) {
      core_.services.get().answered_records.add(std::string(checked_->request().own_key), leases_->first().op_timeout);
    }
    co_return Unit{};
  } catch (const std::bad_alloc&) {
    if (!use_.is_write) throw;
  }
  // Memory has run out, perhaps after the write was sent.
  status_.on(WriteStatus::Finding::no_reply);
  error_ = {Errc::overloaded, "out of memory"};
  co_return Unit{};
}

Task<void> GuardedCall::repeat_until_answered(const std::stop_token& stop) {
  Loop& loop = core_.backend().loop();
  write_.give_up_at = loop.cached_now() + (leases_ ? leases_->retry_timeout() : core_.call_timeout);
  const Cancellation whole_call{write_.give_up_at, stop};
  // A write that may have run is repeated even without the lease, since only the server can say what became of it.
  const auto needs_lease = [this] { return leases_ && status_.state() == WriteStatus::State::not_run; };
  LeaseClock::duration timeout = leases_ ? Millis(leases_->first().op_timeout) : core_.call_timeout;
  Backoff backoff(Millis(5), Millis(250));
  for (;;) {
    if (needs_lease() && leases_->is_lost()) {
      std::string reason = "it has ended during this call";
      if (error_.code) reason += ". The last attempt failed: " + error_.detail;
      error_ = lost_for_good(no_longer_held(name_, core_.server, reason));
      co_return;
    }
    const Deadline timeout_ends = loop.cached_now() + (is_bulk() ? timeouts_for_bulk * timeout : timeout);
    const Cancellation cancellation{std::min(timeout_ends, whole_call.deadline), stop};
    GuardedReply reply = co_await attempt(cancellation);
    const Next next = on_reply(reply);
    if (next == Next::end) {
      released_ = std::move(reply.released);
      co_return;
    }
    if (next == Next::repeat) continue;

    // Slow commands or a slow network must not keep every attempt from being answered.
    if (loop.now() >= timeout_ends) timeout *= 2;
    co_await loop.sleep_until(loop.cached_now() + loop.jittered(backoff.next()), whole_call);
    if (stop.stop_requested() && error_.code != Errc::cancelled)
      error_ = {Errc::cancelled, "a stop was requested. The last attempt failed: " + error_.detail};
    if (loop.expired(whole_call) || (needs_lease() && leases_->may_have_expired())) co_return;
  }
}

Task<GuardedReply> GuardedCall::attempt(const Cancellation& cancellation) {
  Backend& backend = core_.backend();
  GuardedRequest request = checked_->request();
  if (use_.is_write) request.write = &write_;
  if (!backend.is_in_process()) co_return co_await backend.run_guarded(request, cancellation, write_.give_up_at);

  if (cancellation.stop.stop_requested()) co_return GuardedReply{.error = not_sent(core_.server, /*stopped=*/true)};
  GuardedReply reply;
  const auto run_commands = [&] { reply = run_in_store(core_, request, commands_); };
  co_await backend.loop().on_caller(run_commands);
  co_return std::move(reply);
}

GuardedCall::Next GuardedCall::on_reply(GuardedReply& reply) {
  using enum GuardedReply::Outcome;
  if (use_.is_write && reply.is_in_doubt) status_.on(WriteStatus::Finding::no_reply);
  switch (reply.outcome) {
    case done:
      if (!use_.is_write) found_keys_ = checked_->found_keys(reply);
      return on_commands_run(std::move(reply.replies), reply.error);
    case large: return is_bulk() ? on_too_large_replies(reply.error) : on_large_replies();
    case too_large: return on_too_large_replies(reply.error);
    case failed: return on_failed_command(reply);
    case refused:
      return on_refusal(server_says(reply.text.starts_with("NOPERM") ? Errc::denied : Errc::unsupported, reply));
    case expired: return on_refusal(key_expired(reply));
    case gone:
    case taken:
      if (!leases_) return on_refusal({Errc::bad_reply, core_.server + " returned an unexpected script result"});
      loss_ = leases_->loss_in(reply);
      return on_refusal(lost_for_good(leases_->error_for(*loss_)));
    case too_old: return on_too_old();
    case started:
      if (use_.is_write) status_.on(WriteStatus::Finding::part_of_outcome);
      error_ = {Errc::server_error,
                fmt::format("it has ended halfway at {}, so some commands may have run", core_.server)};
      return Next::end;
    case no_answer: break;
  }
  error_ = std::move(reply.error);
  // A fake store is called only once, since it keeps no record.
  if (core_.backend().is_in_process()) return Next::end;
  return error_.is_final() && !status_.is_in_doubt() ? Next::end : Next::back_off;
}

// If the confirmation itself got no answer, the write is repeated, which finds its record at whichever server has the
// key by then.
GuardedCall::Next GuardedCall::on_commands_run(Result<Replies> result, const Error& unconfirmed) {
  status_.on(WriteStatus::Finding::outcome);
  has_found_leases_held_ = true;
  if (!unconfirmed.code) {
    result_ = std::move(result);
    return Next::end;
  }
  Error error = result.has_value() ? Error{Errc::unconfirmed, "the write is done"} : result.error();
  error.detail = with_sentence(std::move(error.detail), "A failover can undo that, because " + unconfirmed.detail);
  result_ = std::move(error);
  return unconfirmed.code == Errc::too_few_acks || unconfirmed.is_final() ? Next::end : Next::back_off;
}

// A write does not succeed without its replies, which may be all that is left of what it has popped.
GuardedCall::Next GuardedCall::on_large_replies() {
  if (use_.is_write) status_.on(WriteStatus::Finding::part_of_outcome);
  checked_->use_bulk_connection();
  return Next::repeat;
}

GuardedCall::Next GuardedCall::on_too_large_replies(const Error& unconfirmed) {
  const std::string why = fmt::format("the replies of {} have more than {} MiB, or more than 7 levels of arrays",
                                      core_.server, max_value_size >> 20);
  if (!use_.is_write) return on_refusal({Errc::unsupported, why + ". Read the data in parts"});
  return on_commands_run(Replies(commands_.size(), CommandReply::from_error("the write is done, but " + why)),
                         unconfirmed);
}

GuardedCall::Next GuardedCall::on_failed_command(const GuardedReply& reply) {
  const auto position = static_cast<std::size_t>(std::clamp<std::int64_t>(reply.number, 0, std::ssize(commands_)));
  Error error = server_says(use_.is_write ? Errc::command_failed : Errc::server_error, reply);
  if (position > 0) {
    const std::vector<std::string>& command = commands_[position - 1];
    std::vector<std::string_view> keys;
    (void)check_command(command, /*in_cluster=*/false, keys);
    const std::string_view earlier = use_.is_write && position > 1 ? ", and those before it have run" : "";
    error.detail +=
        fmt::format(" (command {}, {}, has failed{}). That command has {}", position, printable(command.front()),
                    earlier, keys.empty() ? "no key" : "the key " + quoted_key(keys.front()));
  }
  // The script checks the permissions for the later commands of a write beforehand, wherever the server can tell them.
  const bool has_changed_nothing = !use_.is_write || position == 1;
  const bool is_denied = has_changed_nothing && (refused_by_acl(reply.text) || reply.text.starts_with("NOPERM "));
  if (is_denied) error.code = Errc::denied;
  if (is_denied || !use_.is_write) return on_refusal(std::move(error));
  error.failed_command = static_cast<std::uint32_t>(position);
  return on_commands_run(std::move(error), reply.error);
}

GuardedCall::Next GuardedCall::on_refusal(Error error) {
  status_.on(WriteStatus::Finding::refusal);
  has_found_leases_held_ = !loss_;
  error_ = std::move(error);
  return Next::end;
}

// The server's clock has jumped, and the reply has told the connection so. A later deadline is safe only if no attempt
// can have run, because the record of one that has may have expired.
GuardedCall::Next GuardedCall::on_too_old() {
  error_ = {Errc::timed_out, fmt::format("the write has reached {} after its deadline, and was refused", core_.server)};
  if (status_.state() != WriteStatus::State::not_run) return Next::end;
  write_.deadline.reset();
  return Next::back_off;
}

Error GuardedCall::server_says(Errc code, const GuardedReply& reply) const {
  return {code, fmt::format("{} answered {}", core_.server, reply.text)};
}

Error GuardedCall::key_expired(const GuardedReply& reply) const {
  const std::span<const std::string_view> keys = checked_->request().keys;
  const bool is_named = reply.number >= 1 && reply.number <= std::ssize(keys);
  return {Errc::key_expired,
          fmt::format("the key {} has expired or was deleted at {} since it was read. Call update again",
                      quoted_key(is_named ? keys[static_cast<std::size_t>(reply.number - 1)] : ""), core_.server)};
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
  if (status_.has_run() && result_.has_value()) return std::move(result_);

  const bool was_stopped = error_.code == Errc::cancelled;
  Error error = std::move(error_);
  switch (status_.state()) {
    case WriteStatus::State::not_run:
      if (use_.is_write) error.detail = with_sentence(std::move(error.detail), "The write was not done");
      break;
    case WriteStatus::State::in_doubt: error = unknown(error); break;
    case WriteStatus::State::repeat_in_doubt:
      leases_->give_up();  // the repeat must not run after a later read
      [[fallthrough]];
    case WriteStatus::State::has_run: error = result_.error();
  }
  error = named(use_.call(), name_, std::move(error));
  if (!use_.is_write) return error;
  report(error, was_stopped);
  return as_write_error(std::move(error));
}

Error GuardedCall::abort(std::string_view why) const {
  const Error error{Errc::cancelled, fmt::format("{} while it waited for {}", why, core_.server)};
  return named(use_.call(), name_, use_.is_write && leases_ ? as_write_error(unknown(error)) : error);
}

// The observers must not blame the server for what a stop request has caused.
void GuardedCall::report(Error error, bool was_stopped) const noexcept {
  if (!core_.observer) return;
  const Event::Kind kind = event_for(error);
  if (was_stopped) error.code = Errc::cancelled;
  Event event{.kind = kind,
              .key = name_,
              .holder = core_.holder.get(),
              .elapsed = core_.reported_at() - begun_,
              .error = &error};
  if (leases_) leases_->describe(event);
  core_.report(event);
}

}  // namespace redlease::inline v0::detail
