#include "redlease/client.hpp"

#include <stdexcept>
#include <utility>

#include "../store/open_store.hpp"
#include "core.hpp"
#include "wait.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

std::shared_ptr<LeaseStore> given_store(std::shared_ptr<LeaseStore> store, const ClientOptions& options) {
  if (!store) throw std::invalid_argument("redlease: a Client needs a LeaseStore, and this pointer is null");
  if (options.acks != 0) {
    throw std::invalid_argument(
        "redlease: ClientOptions::acks must be 0 for a Client that is given a store. Give acks to the constructor "
        "of the store");
  }
  if (options.fence_retention != ClientOptions{}.fence_retention) {
    throw std::invalid_argument(
        "redlease: ClientOptions::fence_retention has no effect on a Client that is given a store. Give it to the "
        "constructor of the store");
  }
  if (options.credentials) {
    throw std::invalid_argument(
        "redlease: ClientOptions::credentials must be empty for a Client that is given a store. Set "
        "Endpoint::credentials for the store");
  }
  return store;
}

}  // namespace

Client::Client(std::string_view url, ClientOptions options)
    : state_(std::make_shared<State>(State{std::make_shared<Core>(open_store(url, checked(options)), options)})) {}

Client::Client(std::shared_ptr<LeaseStore> store, ClientOptions options)
    : state_(std::make_shared<State>(
          State{std::make_shared<Core>(given_store(std::move(store), checked(options)), options)})) {}

Client::~Client() {
  try {
    state_->core->services.get().close();  // created if necessary: leases that outlive the Client must find it closed
  } catch (const std::bad_alloc&) {
    // There were no services yet, and there is no memory to create them.
  }
}

AcquireResult Client::try_acquire(const LeaseKey& key, const LeaseOptions& options) {
  const AcquireSpec spec(state_->core, key, options);
  return LeaseMaker::acquire(spec, {deadline_in(spec.op_timeout), {}});
}

AcquireResult Client::acquire(const LeaseKey& key, const LeaseOptions& options, std::stop_token stop) {
  return Wait(AcquireSpec(state_->core, key, options), options.wait, std::move(stop)).run();
}

Lease Client::adopt(const LeaseKey& key, const OwnerToken& token, const LeaseOptions& options) {
  if (token.str().empty()) throw std::invalid_argument("redlease: this OwnerToken is empty, since it was moved from");
  return LeaseMaker::adopted(LeaseContext(state_->core, key, options), token, options.min_hold.value_or(Millis(0)));
}

Result<LeaseInfo> Client::inspect(const LeaseKey& key) {
  const std::shared_ptr<Core> core = state_->core;
  return core->store->inspect(full_name(*core, key.str()), core->call_limits());
}

Result<bool> Client::break_lease(const LeaseKey& key) {
  const std::shared_ptr<Core> core = state_->core;
  return core->store->break_lease(full_name(*core, key.str()), core->call_limits());
}

Result<bool> Client::break_lease(const LeaseKey& key, FencingToken fence) {
  const std::shared_ptr<Core> core = state_->core;
  return core->store->break_holder(full_name(*core, key.str()), fence, core->call_limits());
}

Result<Unit> Client::ping() {
  const std::shared_ptr<Core> core = state_->core;
  return core->store->ping(core->call_limits());
}

}  // namespace redlease::inline v0
