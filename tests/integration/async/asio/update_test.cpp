// Tests AsioClient::async_update, and its reads without a lease.
#include <exception>
#include <memory>
#include <stdexcept>
#include <string>

#include "asio_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

struct AsioUpdate : AsioTest {
  auto add_one() const {
    return [this](const Replies& old) -> Commands { return {{"SET", count, old.at(0).integer_or(0) + 1}}; };
  }

  const LeaseOptions unhurried{.ttl = 1h, .wait = 1min, .op_timeout = 1min};
  const std::string count{"count of " + key};
  const Commands reads{{"GET", count}};
};

TEST_F(AsioUpdate, ContendingCoroutinesLoseNoUpdate) {
  for (int i = 0; i < 4; ++i) {
    spawn([&]() -> asio::awaitable<void> {
      for (int turn = 0; turn < 5; ++turn) {
        (co_await leases.async_update(key, reads, add_one(), unhurried, asio::use_awaitable)).value();
        const auto both = multi_lease(key, key + ":more");
        (co_await leases.async_update(both, reads, add_one(), unhurried, asio::use_awaitable)).value();
      }
    });
  }
  run();
  spawn([&]() -> asio::awaitable<void> {
    const auto page = co_await leases.async_read({{"GET", count}}, asio::use_awaitable);
    EXPECT_EQ(page.value().at(0).integer(), 40);
  });
  run();
}

TEST_F(AsioUpdate, FunctionRunsOnTheHandlersStrand) {
  const auto strand = asio::make_strand(*io);
  bool is_on_strand = false;
  const auto decide = [&](const Replies&, const LeaseGuard& guard) {
    is_on_strand = strand.running_in_this_thread() && guard.held();
    return Commands();
  };
  leases.async_update(key, reads, decide, unhurried, asio::bind_executor(strand, [](const auto&...) {}));
  run();
  EXPECT_TRUE(is_on_strand);
}

TEST_F(AsioUpdate, CoroutineGetsTheExceptionOfTheFunction) {
  spawn([&]() -> asio::awaitable<void> {
    const auto fail = [](const Replies&) -> Commands { throw std::range_error("no"); };
    (void)co_await leases.async_update(key, reads, fail, unhurried, asio::use_awaitable);
  });
  EXPECT_THROW(io->run(), std::range_error);
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioUpdate, CancellationEndsTheWait) {
  const auto holder = client->acquire(key, unhurried);
  std::error_code code;
  const auto handler = [&](const std::exception_ptr&, const Result<Replies>& replies) { code = replies.error().code; };
  leases.async_update(key, reads, add_one(), unhurried, cancellable(handler));
  signal.emit(asio::cancellation_type::terminal);
  run();
  EXPECT_EQ(code, Errc::cancelled);
}

// The function owns a timer, which must not outlive its context.
TEST_F(AsioUpdate, EndOfTheContextDestroysTheFunctionAtAnyStep) {
  for (int steps = 0; steps < 2; ++steps) {
    auto context = std::make_unique<asio::io_context>();
    auto timer = std::make_shared<asio::steady_timer>(*context);
    const std::weak_ptr<asio::steady_timer> watched = timer;
    auto decide = [owned = std::move(timer), add = add_one()](const Replies& old) { return add(old); };
    leases.async_update(key, reads, std::move(decide), unhurried,
                        asio::bind_executor(*context, [](const auto&...) { ADD_FAILURE(); }));
    if (steps == 1) context->run_one();
    context.reset();
    EXPECT_TRUE(watched.expired());
    EXPECT_TRUE(becomes_free());
  }
}

}  // namespace
}  // namespace redlease
