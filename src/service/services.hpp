#pragma once
#include <memory>
#include <stop_token>
#include <string>

#include "../store/engine.hpp"
#include "dispatcher.hpp"
#include "notifier.hpp"
#include "renewer.hpp"
#include "withdrawals.hpp"

namespace redlease::inline v0::detail {

// All that one Client does in the background, in one process. Each part starts its thread when it has work.
struct Services {
  // `owner` keeps this object alive. For the other parameters, see Renewer.
  Services(Engine&, std::weak_ptr<void> owner, const std::shared_ptr<LeaseStore>&, const std::shared_ptr<Observer>&,
           const Clock&, const std::string& prefix, std::stop_token stopped);
  ~Services() { close(); }

  // For the Client's destructor. Each part ends before those that it gives work to.
  void close() noexcept;

  Notifier notifier;
  Withdrawals withdrawals;
  Dispatcher dispatcher;
  Renewer renewer;
};

}  // namespace redlease::inline v0::detail
