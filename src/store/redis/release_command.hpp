#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "../../wire/decimal.hpp"
#include "key_names.hpp"
#include "redlease/store/lease_store.hpp"
#include "script_call.hpp"

namespace redlease::inline v0::detail {

enum class Leaving : std::uint8_t {
  release,
  hand_over,  // a release that somebody probably waits for: see ScriptCall::ping
  withdraw,   // takes back a lease or a place that nobody wants any more
};

// lua/release.lua: releases a lease, takes a waiter out of the queue, or both.
class ReleaseCommand {
 public:
  static constexpr std::string_view verb = "release";

  // `queue_entry`: the waiter's; empty if there is none. `min_hold`: see LeaseStore::release_after; without it the key
  // is freed at once.
  ReleaseCommand(Millis retention, std::string_view key, std::string_view token, Leaving,
                 std::string_view queue_entry = {}, std::optional<Millis> min_hold = {});
  ReleaseCommand(const ReleaseCommand&) = delete;
  ReleaseCommand& operator=(const ReleaseCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }
  std::string_view key() const noexcept { return words_[0]; }
  Released decode(ScriptAnswer&& answer) const { return decode(std::move(answer), leaving_); }
  static Released decode(ScriptAnswer&&, Leaving);

 private:
  const Leaving leaving_;
  const HelperNames names_;
  const Decimal retention_, min_hold_;
  const std::array<std::string_view, 8> words_;
  const ScriptCall call_;
};

// lua/free.lua: releases a lease and ignores its queue. The first waiter finds it free when it next asks.
class FreeCommand {
 public:
  static constexpr std::string_view verb = "release";

  FreeCommand(std::string_view key, std::string_view token) noexcept;
  FreeCommand(const FreeCommand&) = delete;
  FreeCommand& operator=(const FreeCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }
  std::string_view key() const noexcept { return words_[0]; }
  static Released decode(ScriptAnswer&& answer) { return ReleaseCommand::decode(std::move(answer), Leaving::release); }

 private:
  const std::array<std::string_view, 2> words_;
  const ScriptCall call_;
};

// lua/break.lua: takes the lease from its holder. True: something was removed.
class BreakCommand {
 public:
  static constexpr std::string_view verb = "break";

  BreakCommand(Millis retention, std::string_view key);
  BreakCommand(const BreakCommand&) = delete;
  BreakCommand& operator=(const BreakCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }
  std::string_view key() const noexcept { return words_[0]; }
  static Result<bool> decode(ScriptAnswer&&);

 private:
  const HelperNames names_;
  const Decimal retention_;
  const std::array<std::string_view, 5> words_;
  const ScriptCall call_;
};

}  // namespace redlease::inline v0::detail
