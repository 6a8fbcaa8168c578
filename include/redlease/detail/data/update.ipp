// The two halves of Client::update(). Each puts two requests into one pipeline, but neither relies on their order: a
// request may have to be repeated after NOSCRIPT or a redirection, while the other succeeds.
#include <cstddef>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/client.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/data/guarded_call.hpp"
#include "redlease/detail/lease/guard_builder.hpp"
#include "redlease/detail/lease/guard_end.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

constexpr std::string_view update_call = "update";

Task<void> run_and_signal(Task<Unit> task, Signal& ended) {
  co_await task;
  ended.set();
}

// Starts the second task as soon as the first waits, and so right behind its request. Waits for both.
Task<Unit> run_in_one_pipeline(Loop& loop, Task<Unit> first, Task<Unit> second) {
  Caller* const caller = co_await CurrentCaller();
  Signal ended(loop);
  TaskGroup tasks;
  tasks.spawn(run_and_signal(std::move(first), ended), caller);
  tasks.spawn(run_and_signal(std::move(second), ended), caller);
  while (!tasks.empty()) co_await ended.wait();
  co_return Unit{};
}

std::vector<std::string> full_keys_of(const Core& core, const TargetView& target) {
  std::vector<std::string> keys;
  keys.reserve(target.size);
  for (std::size_t i = 0; i < target.size; ++i) keys.push_back(core.full_name(target.keys[i].str()));
  return keys;
}

// A read that is sent once, behind the acquire of the last names. It knows their tokens, but not yet their fences.
class EarlyRead {
 public:
  // Throws std::invalid_argument if the commands cannot be read under these names.
  EarlyRead(Core& core, const TargetView& target, const Commands& commands)
      : backend_(core.backend()),
        keys_(full_keys_of(core, target)),
        script_(core, update_call, Use::read, {keys_.begin(), keys_.end()}, commands) {}

  bool is_possible() const noexcept { return !backend_.is_in_process() && !script_.is_bulk(); }

  bool has_found_large_replies() const noexcept { return reply_.outcome == GuardedReply::Outcome::large; }

  void prepare(const GuardBuilder& builder) {
    tokens_.clear();
    builder.for_each_token([this](const OwnerToken& token) { tokens_.push_back(token.str()); });
    for (std::size_t i = 0; i < tokens_.size(); ++i) script_.set_lease(i, tokens_[i], FencingToken{0});
  }

  Task<Unit> run(Millis timeout, const std::stop_token& stop) {
    const GuardedRequest request = script_.request(GuardedRequest::Kind::early_read);
    const Cancellation cancellation{backend_.loop().cached_now() + timeout, stop};
    reply_ = co_await backend_.run_guarded(request, cancellation);
    co_return Unit{};
  }

  // Returns the replies if they were read under the very grants that the guard has. An equal token is not enough: a
  // grant whose reply was lost may have expired, and been made again after another holder.
  std::optional<Replies> take_replies(const Guard& guard) {
    if (reply_.outcome != GuardedReply::Outcome::done) return std::nullopt;
    std::string_view fences = reply_.text;
    const GuardState* name = GuardState::of(guard);
    for (const std::string& token : tokens_) {
      const std::uint64_t fence = to_integer(name->lease.fence);
      const bool has_fence = number_in<std::uint64_t>(take_word(fences)) == fence || fence == 0;
      if (!has_fence || token != name->lease.token.str()) return std::nullopt;
      name = name->next.get();
    }
    return std::move(reply_.replies);
  }

 private:
  Backend& backend_;
  const std::vector<std::string> keys_;
  GuardedScript script_;
  std::vector<std::string> tokens_;
  GuardedReply reply_;
};

BasicAcquireResult<Guard> acquire_with(EarlyRead& read, const std::shared_ptr<Core>& core, const TargetView& target,
                                       const LeaseOptions& options, const std::stop_token& stop) {
  GuardBuilder builder(core, target, options, wait_limit(options), stop, GuardBuilder::Front::blocking);
  const LeaseClock::duration no_grace{};
  for (;;) {
    const bool reads = read.is_possible() && builder.is_last_round();
    if (reads) read.prepare(builder);
    core->run([&](Backend& backend) {
      if (!reads) return builder.run_round(no_grace);
      return run_in_one_pipeline(backend.loop(), builder.run_round(no_grace),
                                 read.run(options.op_timeout_or_default(), stop));
    });
    if (std::optional<BasicAcquireResult<Guard>> result = builder.advance()) return *std::move(result);
  }
}

// To the caller of update(), `unknown_outcome` is about the write. An acquire in doubt has written nothing.
Error not_acquired(Error error, const std::stop_token& stop) {
  if (error.code == Errc::unknown_outcome) error.code = stop.stop_requested() ? Errc::cancelled : Errc::timed_out;
  return error;
}

// Another update() acquires a new lease, so it can succeed after a loss.
Result<Replies> as_result_of_update(Result<Replies> result) {
  if (result.has_value()) return result;
  Error error = result.error();
  error.needs_new_lease = false;
  return error;
}

// The server refuses a release that comes before the write. It is then sent again once the write has ended.
Task<Unit> write_then_release(Loop& loop, GuardedCall& write, GuardRelease& release, const std::stop_token& stop) {
  const std::string_view record = write.precede_release();
  for (GuardRelease::Pending& each : release.pending) each.releasing.request.write_record = record;
  co_await run_in_one_pipeline(loop, write.run(stop), release.send());
  for (GuardRelease::Pending& each : release.pending) each.releasing.request.write_record = {};
  co_return co_await release.send();
}

}  // namespace

BasicAcquireResult<Guard> Client::acquire_and_read(TargetView target, const Commands& reads,
                                                   const LeaseOptions& options, const std::stop_token& stop,
                                                   Result<Replies>& old) const {
  const std::shared_ptr<Core> core = core_;
  check_request(*core, target, options);
  EarlyRead early_read(*core, target, reads);
  if (reads.empty()) {
    BasicAcquireResult<Guard> guard = acquire_guard(target, options, stop);
    if (!guard) old = not_acquired(guard.error(), stop);
    return guard;
  }

  BasicAcquireResult<Guard> guard = acquire_with(early_read, core, target, options, stop);
  if (!guard) {
    old = not_acquired(guard.error(), stop);
  } else if (std::optional<Replies> replies = early_read.take_replies(*guard)) {
    old = *std::move(replies);
  } else {
    GuardedCall read(*core, update_call, Use::read, *guard, reads);
    if (early_read.has_found_large_replies()) read.expect_large_replies();
    old = as_result_of_update(read.block(stop));
    if (!old.has_value()) waive_min_hold(*guard);  // no work has run
  }
  return guard;
}

Result<Replies> Client::write_and_release(const Guard& guard, const Commands& writes, const std::stop_token& stop) {
  if (writes.empty()) return Replies();
  GuardState& first = *GuardState::of(guard);
  Core& core = first.lease.core();
  GuardedCall write(core, update_call, Use::write, guard, writes);
  if (!write.can_precede_release()) return as_result_of_update(write.block(stop));

  // The renewals end before the release is sent, since one that came after it would report a loss.
  const GuardEnd end(first);
  GuardRelease release(first, ReleasedBy::call);
  core.run([&](Backend& backend) { return write_then_release(backend.loop(), write, release, stop); });
  Result<Replies> result = as_result_of_update(write.finish());
  if (!result.has_value() && result.error().code == Errc::unknown_outcome) {
    for (GuardRelease::Pending& each : release.pending) each.name->lease.on_unknown_write(each.releasing);
  }
  (void)release.end();
  end.call_missed_on_lost();
  return result;
}

}  // namespace redlease::inline v0
