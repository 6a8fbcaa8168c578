#pragma once
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "../../plan/quorum_round.hpp"
#include "../redis/renew_command.hpp"
#include "counted_call.hpp"
#include "quorum_call.hpp"
#include "quorum_commands.hpp"
#include "quorum_nodes.hpp"
#include "redlease/lease_info.hpp"

namespace redlease::inline v0::detail {

// A call that ends with one fence at a majority. AcquireRound decides; servers with lower fences are raised by
// lua/quorum_raise.lua.
class FencedCall : public QuorumCall {
 public:
  const AcquireRound& round() const noexcept { return round_; }
  // Of a call that failed, with the reason of each server.
  Error error(std::string_view what_yes_means) const { return errors_.all(round_.ballot(), what_yes_means); }
  // After `acquired`: raises the remaining servers too, without waiting.
  void raise_others(Lanes&);

  // Also called again if the server did not know a script.
  const ScriptCall& call(std::size_t node, const Connection&) final;
  void saw(std::size_t node, ScriptAnswer&&, Connection*) final;
  const ScriptCall* more(std::size_t node, const Connection&) override;
  bool decided(Deadline now) const override { return round_.decided(now); }
  Deadline until() const override { return round_.until(); }

 protected:
  FencedCall(const QuorumNodes&, std::string_view key, std::string_view token);

  virtual const ScriptCall& first(const Connection&) = 0;
  virtual void saw_first(std::size_t node, ScriptAnswer&&, Connection*) = 0;
  void fail(std::size_t node, ScriptAnswer&&);

  const QuorumNodes& nodes_;
  AcquireRound round_;
  NodeErrors errors_;

 private:
  QuorumRaiseCommand raise_;
  std::array<bool, most_nodes> raising_{};
};

// One attempt to acquire a lease: lua/quorum_acquire.lua at each server.
class AcquireCall final : public FencedCall {
 public:
  // `server_time`: see QuorumAcquireCommand.
  AcquireCall(const QuorumNodes&, const AcquireRequest&, Deadline limit, std::int64_t server_time);

  // Of `busy` and `contested`: who holds it at most servers, and when a majority may be free.
  Busy busy() const;
  // Of `unknown` and `unavailable`, with the reason of each server.
  Error error() const;
  // From this time on no server executes the request any more.
  Deadline refused_after() const noexcept { return refused_after_; }
  // Of `acquired`: when a server's clock has reached the proposed time. The lease is not handed out before: if the
  // servers lost their data, the next fence could be lower. Usually past, and at most 10 ms away.
  Deadline fence_reached_at() const noexcept { return fence_reached_at_.value_or(Deadline::min()); }

  const ScriptCall* more(std::size_t node, const Connection&) override;
  std::optional<Error> barred(std::size_t node) override;

 private:
  const ScriptCall& first(const Connection&) override;
  void saw_first(std::size_t node, ScriptAnswer&&, Connection*) override;

  const Deadline limit_;
  const std::int64_t proposed_time_;
  std::optional<Deadline> fence_reached_at_;
  QuorumAcquireCommand acquire_;
  std::array<Busy, most_nodes> busy_{};
  std::array<bool, most_nodes> too_late_{};
  Deadline refused_after_{Deadline::min()};
  bool quarantine_{false};  // a server grants nothing because it has started lately
};

// Renews a lease of another process and learns its fence: lua/adopt.lua at each server.
class AdoptCall final : public FencedCall {
 public:
  AdoptCall(const QuorumNodes&, std::string_view key, std::string_view token, Millis ttl);

  // `counted_from`: the time before the first request left, by the store's clock.
  Renewal renewal(Deadline counted_from) const;

  std::optional<Error> barred(std::size_t node) override { return nodes_.no_vote(node); }
  // Waits for slow servers: if one server lacks the lease, that does not mean that others contend for it.
  bool decided(Deadline) const override { return round_.decided(Deadline::min()); }
  Deadline until() const override { return Deadline::max(); }

 private:
  const ScriptCall& first(const Connection&) override { return adopt_; }
  void saw_first(std::size_t node, ScriptAnswer&&, Connection*) override;

  const AdoptCommand adopt_;
  bool taken_{false};
};

}  // namespace redlease::inline v0::detail
