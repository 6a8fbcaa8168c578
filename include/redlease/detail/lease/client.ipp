// The members of the public class Client. They check their arguments, and then block while the backend does the work.
#include "redlease/client.hpp"

#include <stdexcept>
#include <string>
#include <utility>

#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/lease/guard_builder.hpp"
#include "redlease/detail/lease/inspect.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// Throws if the options ask a plain Lease for something that only a guard does. Ignoring such an option could let the
// program's work run on without the lease.
void refuse_guard_options(const LeaseOptions& options) {
  const auto refuse = [](std::string_view option) {
    throw std::invalid_argument(fmt::format(
        "redlease: LeaseOptions::{} needs a guard, since nothing happens to a Lease in the background. Use a "
        "LeaseGuard, which acquire and try_acquire give unless they are asked for a Lease",
        option));
  };
  if (options.on_lost) refuse("on_lost");
  if (options.renew.value_or(false)) refuse("renew");
  if (options.renew_interval) refuse("renew_interval");
  if (options.max_hold) refuse("max_hold");
  if (options.progress_timeout) refuse("progress_timeout");
  if (options.stop_before != Millis(0)) refuse("stop_before");
  if (!options.await_release) refuse("await_release = false");
}

Result<bool> break_grant(const std::shared_ptr<Core> core, const LeaseKey& name, std::optional<FencingToken> only,
                         BreakMode mode) {
  const std::string key = core->full_name(name.str());
  const Cancellation cancellation = core->call_cancellation();
  return core->run([&](Backend& backend) { return backend.break_lease(key, only, mode, cancellation); })
      .transform_error(as_write_error);
}

}  // namespace

Client::Client(std::string_view url, const ClientOptions& options)
    : Client(Core::make_client(make_backend_factory(url, checked(options)), options)) {}

Client::Client(std::shared_ptr<Core> core) noexcept : core_(std::move(core)) {}

BasicAcquireResult<Lease> Client::acquire_lease(TargetView target, const LeaseOptions& options,
                                                const std::stop_token& stop) const {
  check_request(*core_, target, options);
  refuse_guard_options(options);
  Wait wait(core_, *target.keys, target.share, options, wait_limit(options), stop, Need::work);
  const Sleepers::Call call(wait.context().core->sleepers(), /*blocking=*/true);
  wait.block();
  if (!wait.is_granted()) return Access::refused<Lease>(wait.take_failure());
  // Unlike make_unique, `new` allocates before take_lease() runs. So if the allocation fails, the Wait still owns the
  // grant and withdraws it.
  std::unique_ptr<LeaseState> lease(new LeaseState(wait.take_lease()));
  wait.report_grant(*lease);
  return LeaseState::make_lease(std::move(lease));
}

BasicAcquireResult<Guard> Client::acquire_guard(TargetView target, const LeaseOptions& options,
                                                const std::stop_token& stop) const {
  check_request(*core_, target, options);
  return GuardBuilder(core_, target, options, wait_limit(options), stop, GuardBuilder::Front::blocking).block();
}

Lease Client::adopt(const LeaseKey& key, const OwnerToken& token, const LeaseOptions& options) const {
  if (token.str().empty()) throw std::invalid_argument("redlease: this OwnerToken is empty, since it was moved from");
  check_request(*core_, {.keys = &key, .share = share_of(token.str())}, options);
  refuse_guard_options(options);
  if (options.fence_floor) {
    throw std::invalid_argument(
        fmt::format("redlease: LeaseOptions::fence_floor cannot raise the fence of lease {}, which is already granted. "
                    "Pass it to the acquire, and not to adopt",
                    in_quotes(key.str())));
  }
  return LeaseState::make_lease(std::make_unique<LeaseState>(LeaseContext(core_, key, options), token, options));
}

Result<LeaseInfo> Client::inspect(const LeaseKey& name) const { return inspect_name(*this, name, InspectScope::all); }

Result<bool> Client::break_lease(const LeaseKey& key, BreakMode mode) const {
  return break_grant(core_, key, std::nullopt, mode);
}

Result<bool> Client::break_lease(const LeaseKey& key, FencingToken fence) const {
  return break_grant(core_, key, fence, BreakMode::leases_only);
}

Result<Unit> Client::ping() const {
  const std::shared_ptr<Core> core = core_;
  const Cancellation cancellation = core->call_cancellation();
  return core->run([&](Backend& backend) { return backend.ping(cancellation); });
}

const std::string& Client::server() const noexcept { return core_->server; }

// These two functions run the very checks that the calls do, so that the answers cannot differ. The exception never
// leaves the library, so the program itself needs no support for exceptions.
std::optional<std::string> validate_url(std::string_view url, const ClientOptions& options) try {
  check_url(url, checked(options));
  return std::nullopt;
} catch (const std::invalid_argument& mistake) {
  return mistake.what();
}

std::optional<std::string> validate_name(const Client& client, std::string_view name) try {
  (void)Core::of(client)->full_name(LeaseKey(name).str());
  return std::nullopt;
} catch (const std::invalid_argument& mistake) {
  return mistake.what();
}

}  // namespace redlease::inline v0
