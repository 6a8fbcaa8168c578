#pragma once
// GuardedCall is one read or write of a Client, from its first request to its result. Blocking calls, asynchronous ones
// and both halves of update() use it.
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/data/checked_commands.hpp"
#include "redlease/detail/data/held_leases.hpp"
#include "redlease/detail/data/write_status.hpp"

namespace redlease::inline v0::detail {

// The caller runs run() on the call loop, and then calls finish() without the loop's lock.
class GuardedCall {
 public:
  // The commands and the Core must outlive this object, but the guard or Lease need not. Throws as CheckedCommands
  // does, and if the holder belongs to another Client.
  template <class Holder>
  GuardedCall(Core& core, Use use, const Holder& holder, const Commands& commands)
      : GuardedCall(core, use, holder.key(), HeldLeases::of(holder), commands) {}
  // Makes a read without a lease.
  GuardedCall(Core&, const Commands&);

  // Repeats the request until its outcome is known, or that is given up.
  Task<Unit> run(const std::stop_token&);
  // Tells the holder of a loss, and the observers of a write that has not succeeded.
  Result<Replies> finish();
  // Carries out both steps on this thread.
  Result<Replies> block(const std::stop_token&);
  // Returns the error for a caller that cannot wait for run() to end. For a write, it gives up the leases. Any thread
  // may call it at any time.
  Error abort(std::string_view why) const;

  // Is null if there is no lease, or it was not held to begin with.
  HeldLeases* leases() noexcept { return leases_ ? &*leases_ : nullptr; }

  // The remaining members are for update().

  bool is_bulk() const noexcept { return checked_ && checked_->is_bulk(); }
  // Call this before run() if the replies are known to be large.
  void expect_large_replies() noexcept {
    if (checked_) checked_->use_bulk_connection();
  }
  // Has the script of a write send these releases too, one for each lease. Call it before run().
  void release_with_write(std::vector<const ReleaseRequest*> releases) noexcept {
    write_.releases = std::move(releases);
  }
  // After run(), these tell what is known of the write, the results of its releases if the server has told them, and
  // the keys that a read has found.
  const WriteStatus& status() const noexcept { return status_; }
  std::vector<Released> take_released() noexcept { return std::move(released_); }
  std::vector<std::string_view> take_found_keys() noexcept { return std::move(found_keys_); }
  // Returns whether an answer has shown that the leases were still held.
  bool has_found_leases_held() const noexcept { return has_found_leases_held_; }

 private:
  enum class Next : std::uint8_t { end, repeat, back_off };

  GuardedCall(Core&, Use, const LeaseKey&, Result<HeldLeases>, CommandList);

  Task<void> repeat_until_answered(const std::stop_token&);
  Task<GuardedReply> attempt(const Cancellation&);
  Next on_reply(GuardedReply&);
  Next on_commands_run(Result<Replies>, const Error& unconfirmed);
  Next on_large_replies();
  Next on_too_large_replies(const Error& unconfirmed);
  Next on_failed_command(const GuardedReply&);
  Next on_refusal(Error);
  Next on_too_old();
  Error server_says(Errc, const GuardedReply&) const;
  Error key_expired(const GuardedReply&) const;
  Error unknown(const Error& last) const;
  void report(Error, bool was_stopped) const noexcept;

  Core& core_;
  const Use use_;
  std::string name_;  // that of the first lease, or else the first key
  const CommandList commands_;
  std::optional<HeldLeases> leases_;
  std::optional<CheckedCommands> checked_;  // is empty if the holder was not held to begin with
  GuardedWrite write_;                      // a read uses only its `give_up_at`

  Deadline begun_{};
  WriteStatus status_;  // a read is never in doubt
  // While the status says that the commands have run, this is their result.
  Result<Replies> result_{Replies()};
  Error error_;  // why the latest attempt has not succeeded
  std::optional<HeldLeases::Loss> loss_;
  bool has_found_leases_held_{false};
  std::vector<Released> released_;
  std::vector<std::string_view> found_keys_;
};

}  // namespace redlease::inline v0::detail
