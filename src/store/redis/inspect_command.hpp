#pragma once
#include <array>
#include <string_view>

#include "key_names.hpp"
#include "redlease/lease_info.hpp"
#include "script_call.hpp"

namespace redlease::inline v0::detail {

// lua/inspect.lua
class REDLEASE_EXPORT InspectCommand {
 public:
  static constexpr std::string_view verb = "inspect";

  explicit InspectCommand(std::string_view key);
  InspectCommand(const InspectCommand&) = delete;
  InspectCommand& operator=(const InspectCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }
  std::string_view key() const noexcept { return words_[0]; }
  static Result<LeaseInfo> decode(ScriptAnswer&&);

 private:
  const HelperNames names_;
  const std::array<std::string_view, 3> words_;
  const ScriptCall call_;
};

}  // namespace redlease::inline v0::detail
