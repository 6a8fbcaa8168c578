#include "redlease/detail/data/update.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <memory>
#include <utility>

#include "redlease/client.hpp"
#include "redlease/detail/lease/guard_builder.hpp"
#include "redlease/detail/lease/guard_end.hpp"

namespace redlease::inline v0 {
namespace detail {
namespace {

constexpr Use read_of_update{.is_update = true};

std::vector<std::string> full_keys_of(const Core& core, const TargetView& target) {
  std::vector<std::string> keys;
  keys.reserve(target.size);
  for (std::size_t i = 0; i < target.size; ++i) keys.push_back(core.full_name(target.keys[i].str()));
  return keys;
}

std::vector<GuardedLease> without_tokens(std::span<const std::string> keys) {
  std::vector<GuardedLease> leases;
  leases.reserve(keys.size());
  for (const std::string& key : keys) leases.push_back({.key = key, .token = {}});
  return leases;
}

// Another update acquires a new lease, so it can succeed after a loss.
Error as_error_of_update(Error error) {
  error.needs_new_lease = false;
  return error;
}

}  // namespace

UpdateRead::UpdateRead(Core& core, const TargetView& target, const Commands& commands, std::stop_token stop,
                       ReadResult& result)
    : core_(core),
      commands_(commands),
      stop_(std::move(stop)),
      result_(result),
      keys_(full_keys_of(core, target)),
      tokens_(keys_.size() - 1),
      leases_(without_tokens(keys_)),
      checked_(core, read_of_update, leases_, commands),
      with_acquire_{checked_.request()} {
  with_acquire_.request.leases = std::span(leases_).first(tokens_.size());
}

// The fence of a name in the same round is not known yet. But such a name is tried only once, so if the script finds
// its token, that is the grant which the guard gets.
ReadWithAcquire* UpdateRead::prepare(const GuardBuilder& builder) {
  with_acquire_.reply = {};
  if (commands_.empty() || checked_.is_bulk()) return nullptr;
  std::size_t index = 0;
  builder.for_each_token([&](const OwnerToken& token, FencingToken fence) {
    if (index == tokens_.size()) return;
    tokens_[index] = token.str();
    leases_[index] = {keys_[index], tokens_[index], fence};
    ++index;
  });
  return &with_acquire_;
}

// After any other answer than the replies, the read is sent alone. That finds out whether a lease is really lost, or
// the read has only overtaken its acquire.
bool UpdateRead::take_replies(const Guard& guard) {
  if (commands_.empty()) return true;
  GuardedReply& reply = with_acquire_.reply;
  if (reply.outcome == GuardedReply::Outcome::done) {
    result_ = {std::move(reply.replies), checked_.found_keys(reply)};
    return true;
  }
  alone_.emplace(core_, read_of_update, guard, commands_);
  if (reply.outcome == GuardedReply::Outcome::large) alone_->expect_large_replies();
  return false;
}

Task<Unit> UpdateRead::run() { return alone_->run(stop_); }

std::optional<Error> UpdateRead::finish() {
  Result<Replies> replies = alone_->finish();
  if (!replies.has_value()) return replies.error();
  result_ = {std::move(replies).value(), alone_->take_found_keys()};
  return std::nullopt;
}

// To the caller of an update, `unknown_outcome` is about the write. An acquire in doubt has written nothing.
Error UpdateRead::as_result(Error error, const std::stop_token& stop) {
  if (error.code == Errc::unknown_outcome) error.code = stop.stop_requested() ? Errc::cancelled : Errc::timed_out;
  return as_error_of_update(std::move(error));
}

UpdateWrite::UpdateWrite(const Guard& guard, const Commands& commands, std::span<const std::string_view> found_keys)
    : first_(*GuardState::of(guard)),
      write_(first_.lease.core(), {.is_write = true, .is_update = true, .found_keys = found_keys}, guard, commands) {
  if (!first_.lease.calls.are_pending()) return;
  calls_ = first_.lease.calls.share();
  place_.emplace(calls_->queue);
}

void UpdateWrite::begin_release() {
  HeldLeases& leases = *write_.leases();
  leases.on_renewals_ended();
  release_.emplace(first_, ReleasedBy::call);
  if (release_->pending.size() != leases.for_request().size()) return;  // a lease has just been lost
  std::vector<const ReleaseRequest*> releases;
  releases.reserve(release_->pending.size());
  for (const GuardRelease::Pending& each : release_->pending) releases.push_back(&each.releasing.request);
  write_.release_with_write(std::move(releases));
}

// What the script has not released is released by requests of its own. But if the write has got no reply, the caller
// has waited long enough, and that is left to the background.
Task<Unit> UpdateWrite::run(const std::stop_token& stop) {
  if (place_) {
    const Cancellation cancellation{Deadline::max(), stop};
    co_await place_->await_turn(first_.lease.core().backend().loop(), cancellation);
  }
  co_await write_.run(stop);
  place_.reset();
  if (!release_) co_return Unit{};
  std::vector<Released> released = write_.take_released();
  for (std::size_t i = 0; i < release_->pending.size(); ++i) {
    Released& result = release_->pending[i].releasing.result;
    if (i < released.size()) {
      result = std::move(released[i]);
    } else if (write_.status().is_in_doubt()) {
      result.outcome = ReleaseOutcome::unknown;
      result.error = named("release", release_->pending[i].releasing.request.key,
                           {Errc::unknown_outcome, fmt::format("it was sent to {} with a write that got no reply",
                                                               first_.lease.core().server)});
    }
  }
  co_await release_->send();
  co_return Unit{};
}

Result<Replies> UpdateWrite::finish() {
  Result<Replies> result = write_.finish();
  if (release_) {
    for (GuardRelease::Pending& each : release_->pending) {
      // A repeat does not find the lease that the first attempt has released. That is no loss.
      Released& released = each.releasing.result;
      if (released.outcome == ReleaseOutcome::not_held && write_.has_found_leases_held())
        released = {ReleaseOutcome::released};
      if (result.error().code == Errc::unknown_outcome) each.name->lease.on_unknown_write(each.releasing);
    }
    (void)release_->end();
  }
  if (result.has_value()) return result;
  return as_error_of_update(result.error());
}

}  // namespace detail
using namespace detail;

BasicAcquireResult<Guard> Client::acquire_and_read(TargetView target, const Commands& reads,
                                                   const LeaseOptions& options, const std::stop_token& stop,
                                                   ReadResult& old) const {
  const std::shared_ptr<Core> core = core_;
  check_request(*core, target, options);
  UpdateRead read(*core, target, reads, stop, old);
  BasicAcquireResult<Guard> guard =
      GuardBuilder(core, target, options, wait_limit(options), stop, GuardBuilder::Front::blocking, Need::work, &read)
          .block();
  if (guard) return guard;
  return Unavailable{UpdateRead::as_result(guard.error(), stop)};
}

Result<Replies> Client::write_and_release(const Guard& guard, const Commands& writes, const ReadResult& old,
                                          const std::stop_token& stop) {
  if (writes.empty()) return Replies();
  GuardState& first = *GuardState::of(guard);
  UpdateWrite write(guard, writes, old.found_keys);
  std::optional<GuardEnd> end;
  if (write.releases()) {
    end.emplace(first);
    write.begin_release();
  }
  first.lease.core().run([&](Backend&) { return write.run(stop); });
  Result<Replies> result = write.finish();
  if (end) end->call_missed_on_lost();
  return result;
}

}  // namespace redlease::inline v0
