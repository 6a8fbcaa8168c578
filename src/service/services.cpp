#include "services.hpp"

#include <algorithm>
#include <utility>

namespace redlease::inline v0::detail {

Services::Services(Engine& engine, std::weak_ptr<void> owner, const std::shared_ptr<LeaseStore>& store,
                   const std::shared_ptr<Observer>& observer, const Clock& clock, const std::string& prefix,
                   std::stop_token stopped)
    : notifier(observer, store->server()),
      withdrawals(*engine.calls, observer ? &notifier : nullptr, prefix),
      dispatcher(engine.call_loop, std::move(owner)),
      renewer(*engine.renewals, {*engine.calls, dispatcher, withdrawals}, notifier, store, observer, clock, prefix,
              std::move(stopped)) {}

void Services::close() noexcept {
  if (renewer.is_closed()) return;
  const Deadline events_until = renewer.close();
  dispatcher.close();
  notifier.close(std::max(events_until, withdrawals.close()));
}

}  // namespace redlease::inline v0::detail
