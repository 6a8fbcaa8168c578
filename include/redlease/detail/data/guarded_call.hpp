#pragma once
// GuardedCall is one read or write of a Client, from its first request to its result. Blocking calls, asynchronous ones
// and both halves of update() use it.
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string_view>

#include "redlease/detail/data/guarded_script.hpp"

namespace redlease::inline v0::detail {

// The caller runs run() on the call loop, and then calls finish() without the loop's lock.
class GuardedCall {
 public:
  // The commands and the Core must outlive this object, but the guard or Lease need not. Throws as GuardedScript does,
  // and if the holder belongs to another Client.
  template <class Holder>
  GuardedCall(Core& core, std::string_view call, Use use, const Holder& holder, const Commands& commands)
      : GuardedCall(core, call, use, holder.key(), HeldLeases::of(holder), commands) {}

  // Repeats the request until its outcome is known, or that is given up.
  Task<Unit> run(const std::stop_token&);
  // Tells the holder of a loss, and the observers of a write that has not succeeded.
  Result<Replies> finish();
  // Carries out both steps on this thread.
  Result<Replies> block(const std::stop_token&);
  // Returns the error for a caller that cannot wait for run() to end. For a write, it gives up the leases. Any thread
  // may call it at any time.
  Error abort(std::string_view why) const;

  // Call this before run() if the replies are known to be large.
  void expect_large_replies() {
    if (script_) script_->use_bulk_connection();
  }
  // Returns whether a release can follow this write in one pipeline.
  bool can_precede_release() const noexcept {
    return script_ && !script_->is_bulk() && !core_.backend().is_in_process();
  }
  // Call this if the guard begins its release before run(). Returns the key of the write's record.
  std::string_view precede_release() noexcept;

 private:
  enum class Next : std::uint8_t { end, repeat, back_off };

  GuardedCall(Core&, std::string_view call, Use, const LeaseKey&, Result<HeldLeases>, CommandList);

  Task<GuardedReply> attempt(const Cancellation&);
  Next on_reply(GuardedReply&);
  Next on_commands_run(Result<Replies>, const Error& unconfirmed);
  Next on_too_old(const GuardedReply&);
  Next on_not_done(Error);
  Error server_says(Errc, const GuardedReply&) const;
  Error failure_in(const GuardedReply&) const;
  Error unknown(const Error& last) const;
  void report(Error, bool was_stopped) const noexcept;

  Core& core_;
  const std::string_view call_;
  const bool is_write_;
  const LeaseKey key_;
  const CommandList commands_;
  // These two are empty if the holder was not held to begin with.
  std::optional<HeldLeases> leases_;
  std::optional<GuardedScript> script_;

  Deadline begun_{};
  Deadline give_up_at_{};
  Error error_;  // why the latest attempt has not succeeded
  // What an answer has said of commands that have run. Further attempts can only fetch their replies or confirm them.
  std::optional<Result<Replies>> ran_;
  std::optional<Replies> unconfirmed_replies_;  // are kept here, since a repeat does not get large ones again
  bool may_have_failed_over_{false};            // the wait for the replicas got no answer
  bool precedes_release_{false};
  bool is_in_doubt_{false};  // a write has been sent, and no answer has said since what became of it
  std::optional<HeldLeases::Loss> loss_;
};

}  // namespace redlease::inline v0::detail
