#pragma once
// The two halves of an update, which Client::update() and the asynchronous update share. The program's function runs
// between them. Each half normally takes one script: src/lua/data/acquire.lua and write.lua.
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/data/guarded_call.hpp"
#include "redlease/detail/lease/first_read.hpp"
#include "redlease/detail/lease/lease_calls.hpp"

namespace redlease::inline v0::detail {

// Pass this to the GuardBuilder. If that gives a guard, `result` has what was read.
class UpdateRead final : public FirstRead {
 public:
  // The Core, the commands and `result` must outlive this object. Throws std::invalid_argument if the commands cannot
  // be read under these names.
  UpdateRead(Core&, const TargetView&, const Commands&, std::stop_token, ReadResult& result);

  ReadWithAcquire* prepare(const GuardBuilder&) override;
  bool take_replies(const Guard&) override;
  Task<Unit> run() override;
  std::optional<Error> finish() override;

  // Returns the result of an update whose GuardBuilder has failed with this error.
  static Error as_result(Error, const std::stop_token&);

 private:
  Core& core_;
  const Commands& commands_;
  const std::stop_token stop_;
  ReadResult& result_;
  const std::vector<std::string> keys_;
  std::vector<std::string> tokens_;
  std::vector<GuardedLease> leases_;  // refer to `keys_` and `tokens_`
  CheckedCommands checked_;
  ReadWithAcquire with_acquire_;
  std::optional<GuardedCall> alone_;
};

// The caller runs run() on the call loop, and then calls finish() without the loop's lock.
class UpdateWrite {
 public:
  // The guard's state, the commands and the found keys must outlive this object. Throws as GuardedCall does.
  UpdateWrite(const Guard&, const Commands&, std::span<const std::string_view> found_keys);

  // Returns whether the leases are to be released with the write. Large commands, or a wait for the guard's earlier
  // calls, may take longer than the ttl. So then the guard is renewed until the write has ended, and the caller ends it
  // as usual.
  bool releases() noexcept { return write_.leases() != nullptr && !write_.is_bulk() && !calls_; }
  // If releases(), call this before run(), while a GuardEnd exists. It ends the renewals, since one that came after the
  // release would report a loss.
  void begin_release();

  Task<Unit> run(const std::stop_token&);
  Result<Replies> finish();
  Error abort(std::string_view why) const { return write_.abort(why); }

 private:
  GuardState& first_;
  GuardedCall write_;
  // These are set if the write has to follow asynchronous calls of its guard.
  std::shared_ptr<LeaseCalls> calls_;
  std::optional<CallQueue::Place> place_;
  std::optional<GuardRelease> release_;
};

}  // namespace redlease::inline v0::detail
