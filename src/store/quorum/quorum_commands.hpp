#pragma once
// What is sent to each server of a quorum. As in all commands, the views live as long as the arguments.
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "../../wire/decimal.hpp"
#include "../redis/key_names.hpp"
#include "../redis/not_after.hpp"
#include "../redis/script_call.hpp"
#include "quorum_grants.hpp"
#include "redlease/clock.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0::detail {

// lua/quorum_acquire.lua
class QuorumAcquireCommand {
 public:
  // `server_time`: the same for all servers; see Lanes::server_time().
  QuorumAcquireCommand(Millis retention, const AcquireRequest&, std::int64_t server_time);
  QuorumAcquireCommand(const QuorumAcquireCommand&) = delete;
  QuorumAcquireCommand& operator=(const QuorumAcquireCommand&) = delete;

  // For one server. Valid until the next call.
  const ScriptCall& at(const NotAfter&) noexcept;

 private:
  const HelperNames names_;
  const Decimal retention_, ttl_, floor_, server_time_;
  const std::string who_;
  std::optional<Decimal> not_after_;
  std::array<std::string_view, 9> words_;
  const ScriptCall call_;
};

// lua/quorum_raise.lua
class QuorumRaiseCommand {
 public:
  QuorumRaiseCommand(std::string_view key, std::string_view token);
  QuorumRaiseCommand(const QuorumRaiseCommand&) = delete;
  QuorumRaiseCommand& operator=(const QuorumRaiseCommand&) = delete;

  const ScriptCall& to(FencingToken) noexcept;

 private:
  const HelperNames names_;
  std::optional<Decimal> fence_;
  std::array<std::string_view, 4> words_;
  const ScriptCall call_;
};

// lua/quorum_renew.lua
class QuorumRenewCommand {
 public:
  // `min_hold`: the lease may have one, so its key may outlast its release.
  QuorumRenewCommand(Millis retention, std::string_view key, std::string_view token, Millis ttl,
                     const QuorumGrants::Grant&, bool min_hold = false);
  QuorumRenewCommand(Millis retention, std::string_view, std::string_view, Millis, const QuorumGrants::Grant&&,
                     bool = false) = delete;
  QuorumRenewCommand(const QuorumRenewCommand&) = delete;
  QuorumRenewCommand& operator=(const QuorumRenewCommand&) = delete;

  const ScriptCall& at(const NotAfter& not_after) noexcept { return at(not_after, its_fence_); }
  // To a server that has granted another this fence since, once a majority has confirmed the lease.
  const ScriptCall& at(const NotAfter&, FencingToken granted_since) noexcept;

 private:
  const HelperNames names_;
  const Decimal retention_, ttl_, age_;
  const FencingToken its_fence_;
  std::optional<Decimal> fence_, not_after_;
  std::array<std::string_view, 10> words_;
  const ScriptCall call_;
};

// Whether those who wait for the lease are told that it may be free.
enum class Waiters : bool { told, not_told };

// lua/quorum_release.lua
class QuorumReleaseCommand {
 public:
  // `unsettled`: an earlier request of this token may still be on its way.
  QuorumReleaseCommand(Millis retention, std::string_view key, std::string_view token, bool unsettled,
                       Waiters = Waiters::told, std::optional<Millis> min_hold = {});
  QuorumReleaseCommand(const QuorumReleaseCommand&) = delete;
  QuorumReleaseCommand& operator=(const QuorumReleaseCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }

 private:
  const HelperNames names_;
  const Decimal retention_, min_hold_;
  const std::array<std::string_view, 7> words_;
  const ScriptCall call_;
};

// lua/quorum_break.lua
class QuorumBreakCommand {
 public:
  QuorumBreakCommand(Millis retention, std::string_view key);
  QuorumBreakCommand(const QuorumBreakCommand&) = delete;
  QuorumBreakCommand& operator=(const QuorumBreakCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }

 private:
  const HelperNames names_;
  const Decimal retention_;
  const std::array<std::string_view, 3> words_;
  const ScriptCall call_;
};

}  // namespace redlease::inline v0::detail
