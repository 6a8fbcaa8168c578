// Tests what happens if memory runs out during an acquire. If an allocation fails inside an event loop or on one of the
// library's threads, the process terminates, which is safe for its leases. Anywhere else, the call throws
// std::bad_alloc.
#include <unistd.h>

#include <exception>
#include <functional>
#include <new>
#include <string>
#include <system_error>

#include "allocation_hook.hpp"
#include "framework/fixtures/renewal.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/sanitized.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class OutOfMemoryCalls : public OnItsOwnServer {
 protected:
  enum Exit : int { coped = 0, threw = 10, terminated, no_allocation_failed };

  // Runs `call` once for each allocation that it makes, each time in a new child process in which that allocation
  // fails. Unless the process terminates, the call must leave no lease behind, and the Client must still work.
  void expect_nothing_kept(const std::function<void(const Client&)>& call) {
    int exceptions = 0;
    for (int first = 1, status = coped; status != no_allocation_failed; ++first) {
      raw.flushall();
      status = run_children(1, [&](int) { ::_exit(fail_allocation(first, call)); }).front();
      ASSERT_TRUE(status == coped || status >= threw) << "allocation " << first << ": status " << status;
      exceptions += status == threw;
    }
    EXPECT_GT(exceptions, 0);
  }

  Exit fail_allocation(int first, const std::function<void(const Client&)>& call) {
    std::set_terminate([] { ::_exit(terminated); });
    const Client client(server.unix_url());
    (void)LeaseGuard(client, "first", long_lease);
    Exit exit = coped;
    FailingAllocation memory(first);
    try {
      call(client);
    } catch (const std::bad_alloc&) {
      exit = threw;
    } catch (const std::system_error&) {
      require(memory.has_failed(), "no thread could be started, although there was memory");
    }
    memory.end();
    for (const LeaseKey& each : {name, LeaseKey("z")})
      require(eventually([&] { return !client.inspect(each).value().held; }, 20s), "what the call got is still held");
    require(acquire(client, "next").release() == ReleaseOutcome::released, "the Client does not work any more");
    return memory.has_failed() ? exit : no_allocation_failed;
  }

  const LeaseKey name{"a name that is too long for a short string"};
};

TEST_F(OutOfMemoryCalls, BadAllocLeavesClientUnchanged) {
  if (sanitized) GTEST_SKIP() << "the sanitizers do not support threads in a forked child";
  expect_nothing_kept([&](const Client& client) { (void)client.try_acquire<Lease>(name, long_lease); });
  expect_nothing_kept([&](const Client& client) { (void)LeaseGuard(client, name, long_lease); });
  expect_nothing_kept([&](const Client& client) { (void)client.try_acquire(multi_lease(name, "z"), long_lease); });
  expect_nothing_kept([&](const Client& client) { (void)LeaseGuard(client, acquire(client, name), long_lease); });
}

}  // namespace
}  // namespace redlease
