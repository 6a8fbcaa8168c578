#pragma once
// Provides the fixture of the AsioClient tests. It uses Boost.Asio if REDLEASE_TEST_BOOST is defined, and standalone
// Asio otherwise.
#include <utility>
#ifdef REDLEASE_TEST_BOOST
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/io_context_strand.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_future.hpp>

#include "redlease/boost_asio.hpp"
namespace asio = boost::asio;
#else
#include <asio/detached.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <asio/io_context.hpp>
#include <asio/io_context_strand.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_future.hpp>

#include "redlease/asio.hpp"
#endif

#include "framework/fixtures/async.hpp"

namespace redlease::testing_support {

struct AsioTest : ::testing::Test, OwnServer, TwoClients {
  AsioTest() : TwoClients(server.url()) {}

  void spawn(std::function<asio::awaitable<void>()> body) {
    asio::co_spawn(*io, std::move(body), [](const std::exception_ptr& error) {
      if (error) std::rethrow_exception(error);
    });
  }
  void run() {
    io->run_for(120s);
    EXPECT_TRUE(io->stopped()) << "there is still work";
    io->restart();
  }
  template <class Handler>
  auto cancellable(Handler handler) {
    return asio::bind_cancellation_slot(signal.slot(), std::move(handler));
  }
  static asio::awaitable<void> sleep(Millis duration) {
    asio::steady_timer timer(co_await asio::this_coro::executor, duration);
    co_await timer.async_wait(asio::use_awaitable);
  }

  asio::cancellation_signal signal;
  std::unique_ptr<asio::io_context> io{std::make_unique<asio::io_context>()};
  AsioClient leases{*client, io->get_executor()};
  std::optional<AsyncResult> result;
};

}  // namespace redlease::testing_support
