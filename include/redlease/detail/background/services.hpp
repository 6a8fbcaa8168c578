#pragma once
// Services bundles the parts of a Client that work in the background, and shuts them down in the right order. The
// Client's Core creates it on first use, and again in a forked child. Any thread may use the parts, and they start
// their threads only when they have work.
#include <algorithm>
#include <memory>
#include <utility>

#include "redlease/detail/backend/engine.hpp"
#include "redlease/detail/background/answered_records.hpp"
#include "redlease/detail/background/dispatcher.hpp"
#include "redlease/detail/background/notifier.hpp"
#include "redlease/detail/background/renewer.hpp"
#include "redlease/detail/background/withdrawals.hpp"

namespace redlease::inline v0::detail {

struct Services {
  // `owner` is the Core that owns these services, which the Dispatcher keeps alive while its thread runs. `observer`
  // may be null.
  Services(Engine& engine, std::weak_ptr<void> owner, const std::shared_ptr<Observer>& observer,
           const Renewer::Config& config)
      : notifier(observer, engine.calls->server()),
        withdrawals(*engine.calls, observer ? &notifier : nullptr, config.prefix),
        answered_records(*engine.calls),
        dispatcher(engine.call_loop, std::move(owner)),
        renewer(*engine.renewals, {*engine.calls, dispatcher, withdrawals}, notifier, config) {}

  // All leases have ended by now, because each of them keeps the Client alive. A part is closed before the parts that
  // it passes work to, so that they can still finish that work.
  ~Services() {
    const Deadline events_until = renewer.close();
    dispatcher.close();
    const Deadline withdrawals_until = withdrawals.close();
    answered_records.close();
    notifier.close(std::max(events_until, withdrawals_until));
  }

  Notifier notifier;
  Withdrawals withdrawals;
  AnsweredRecords answered_records;
  Dispatcher dispatcher;
  Renewer renewer;
};

}  // namespace redlease::inline v0::detail
