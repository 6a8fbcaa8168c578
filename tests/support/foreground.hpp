#pragma once
// A server on which nothing is done from the background: for tests that count connections, or that compare what a call
// told with what the server has.
#include <memory>
#include <string>

#include "lease/promise_support.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/store/redis_store.hpp"
#include "store/engine.hpp"

namespace redlease::testing_support {

class Foreground final : public SpyStore {
 public:
  explicit Foreground(const std::string& url, std::size_t max_connections = 16)
      : Foreground(std::make_shared<RedisStore>(parse_endpoint(url), max_connections)) {}

 private:
  struct Idle final : detail::Backend {
    using Backend::Backend;
    detail::Task<Acquisition> acquire(const AcquireRequest&, Doubt&, const Limits&) override { co_return Error(); }
    detail::Task<Renewal> renew(const detail::RenewRequest&, const Limits&) override {
      co_return Renewal{.outcome = RenewOutcome::unavailable};
    }
    detail::Task<Released> release(const detail::ReleaseRequest&, const Limits&) override {
      co_return Released{ReleaseOutcome::released, {}, {}};
    }
  };

  explicit Foreground(const std::shared_ptr<RedisStore>& store) : SpyStore(store), engine_(detail::Engine::of(*store)) {
    engine_->renewals = std::make_unique<Idle>(engine_->renewal_loop, store->server());
  }
  detail::Engine* engine() override { return engine_; }

  detail::Engine* const engine_;
};

}  // namespace redlease::testing_support
