// Tests execute(), which sends a command to the right server and retries it, on a simulated connection.
#include "redlease/detail/backend/redis/execute.hpp"

#include <memory>

#include "framework/fixtures/simulated_link.hpp"

namespace redlease::inline v0 {
namespace {

using ExecuteTest = SimulatedLink;

TEST_F(ExecuteTest, RefusedWithdrawalKeepsItsErrorIfTheProcessIsPaused) {
  SingleRouter router(std::make_unique<BareDialer>(loop_, parse_server("redis://test")), {});
  locked([&] { router.node.commands.reconnect(system_.time + 1s); });
  advance();

  const auto refuse_and_pause = [&](Encoder& out) {
    out.refusal = Error{Errc::unsupported, "this server has no vote"};
    system_.time += 2s;
  };
  const Command command{.encode = refuse_and_pause, .late_until = system_.time + 1min};
  const Cancellation cancellation = timeout(1s);
  Execution execution;
  loop_.run([&]() -> Task<bool> {
    co_await execute(router, command, cancellation, execution);
    co_return true;
  });
  EXPECT_EQ(execution.delivery, Delivery::not_executed);
  EXPECT_EQ(execution.error.code, Errc::unsupported);
}

}  // namespace
}  // namespace redlease::inline v0
