#pragma once
#include <algorithm>
#include <memory>
#include <utility>

#include "redlease/detail/backend/engine.hpp"
#include "redlease/detail/background/dispatcher.hpp"
#include "redlease/detail/background/notifier.hpp"
#include "redlease/detail/background/renewer.hpp"
#include "redlease/detail/background/withdrawals.hpp"

namespace redlease::inline v0::detail {

// All that one Client does in the background, in one process. Each part starts its thread when it has work.
struct Services {
  // `owner` keeps this object alive while the Dispatcher's thread runs. `observer` may be null.
  Services(Engine& engine, std::weak_ptr<void> owner, const std::shared_ptr<Observer>& observer,
           const Renewer::Config& config)
      : notifier(observer, engine.calls->server()),
        withdrawals(*engine.calls, observer ? &notifier : nullptr, config.prefix),
        dispatcher(engine.call_loop, std::move(owner)),
        renewer(*engine.renewals, {*engine.calls, dispatcher, withdrawals}, notifier, config) {}

  // No lease is left by now. Each part ends before those that it gives work to.
  ~Services() {
    const Deadline events_until = renewer.close();
    dispatcher.close();
    notifier.close(std::max(events_until, withdrawals.close()));
  }

  Notifier notifier;
  Withdrawals withdrawals;
  Dispatcher dispatcher;
  Renewer renewer;
};

}  // namespace redlease::inline v0::detail
