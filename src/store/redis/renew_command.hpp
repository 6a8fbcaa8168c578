#pragma once
#include <array>
#include <optional>
#include <string_view>

#include "../../wire/decimal.hpp"
#include "key_names.hpp"
#include "meta_refresh.hpp"
#include "redlease/store/lease_store.hpp"
#include "script_call.hpp"

namespace redlease::inline v0::detail {

// lua/renew.lua. As in all commands, the views live as long as the arguments it was made from.
class RenewCommand {
 public:
  static constexpr std::string_view verb = "renew";

  // With MetaRefresh::no the script has one key, so a cluster runs it while the slot is moving.
  RenewCommand(Millis retention, std::string_view key, std::string_view token, Millis ttl, MetaRefresh);
  RenewCommand(const RenewCommand&) = delete;
  RenewCommand& operator=(const RenewCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }
  std::string_view key() const noexcept { return words_[0]; }
  static Renewal decode(ScriptAnswer&&);

 private:
  std::optional<HelperNames> names_;
  std::optional<Decimal> retention_;
  const Decimal ttl_;
  std::array<std::string_view, 5> words_;
  ScriptCall call_;
};

// lua/adopt.lua: renews, and returns the fence.
class AdoptCommand {
 public:
  static constexpr std::string_view verb = "adopt";

  AdoptCommand(Millis retention, std::string_view key, std::string_view token, Millis ttl);
  AdoptCommand(const AdoptCommand&) = delete;
  AdoptCommand& operator=(const AdoptCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }
  std::string_view key() const noexcept { return words_[0]; }
  static Renewal decode(ScriptAnswer&&);

 private:
  const HelperNames names_;
  const Decimal retention_, ttl_;
  const std::array<std::string_view, 5> words_;
  const ScriptCall call_;
};

}  // namespace redlease::inline v0::detail
