#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "../../wire/decimal.hpp"
#include "key_names.hpp"
#include "not_after.hpp"
#include "redlease/clock.hpp"
#include "redlease/queue_place.hpp"
#include "redlease/store/lease_store.hpp"
#include "script_call.hpp"

namespace redlease::inline v0::detail {

// What a waiter adds to an acquire request: see lua/acquire.lua.
struct WaiterWords {
  std::string_view how, queue_entry, arrival, lifetime, inbox;
};

// The answer to an acquire request.
struct AcquireAnswer {
  Acquisition outcome;  // a Doubtful has no `doubt` yet: the caller makes it, with the connection
  // From this time on the server refuses the request, unless it was executed before.
  Deadline refused_after{};
  std::int64_t server_time{0};  // when the server answered, in microseconds since its epoch; 0: it did not say
  // If a waiter finds the lease busy: its place in the queue, and its arrival by the server's clock (microseconds).
  std::optional<QueuePlace> place{};
  std::int64_t arrival{0};
  bool hearing_unknown{false};  // the server does not say whether it can reach the waiter's inbox
  bool no_queue{false};         // this user may not use the queue, or its key has another type
  bool again{false};            // it came too late and was not executed; sending it again may succeed
};

// Why the lease is neither granted nor busy. Only for such an outcome.
inline Error error_in(Acquisition&& outcome) {
  if (auto* doubtful = std::get_if<Doubtful>(&outcome)) return std::move(doubtful->error);
  return std::get<Error>(std::move(outcome));
}

// What an answer {0, remaining ms, holder, ...} says.
Busy busy_of(const Reply&);
// What an answer {-3} means.
Error no_higher_fence(std::string_view server);

// lua/acquire.lua: one acquire request. Its views live as long as the arguments it was made from.
class AcquireCommand {
 public:
  // `retention`, in all commands: ClientOptions::fence_retention. `not_after`: of the connection on which it is sent.
  AcquireCommand(Millis retention, const NotAfter& not_after, const AcquireRequest&, const WaiterWords*);
  AcquireCommand(const AcquireCommand&) = delete;
  AcquireCommand& operator=(const AcquireCommand&) = delete;

  operator const ScriptCall&() const noexcept { return call_; }

  static AcquireAnswer decode(ScriptAnswer&&, Deadline refused_after);

 private:
  const HelperNames names_;
  const Decimal retention_, ttl_, floor_, not_after_;
  const std::string who_;
  const std::array<std::string_view, 15> words_;
  const ScriptCall call_;
};

}  // namespace redlease::inline v0::detail
