// Each allocation of a call to the library fails in turn. A function that is noexcept does without; any other may throw
// std::bad_alloc. Behind it the Client is as it was, and nothing stays on the server for longer than its ttl.
#include <functional>
#include <memory>
#include <new>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "async/event_loop.hpp"
#include "renewer_support.hpp"
#include "short_memory.hpp"
#include "support/children.hpp"
#include "wire/resp.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class OutOfMemoryCalls : public ::testing::Test {
 protected:
  const LeaseOptions options{.ttl = 20s, .op_timeout = 5s};

  // Makes a subject and calls `call` on it, again and again: first its first allocation fails, then its second, until
  // it has all that it needs.
  template <class Make, class Call>
  void each_allocation(const std::string& what, Make make, Call call) {
    for (int first = 1;; ++first) {
      SCOPED_TRACE(what + ", allocation " + std::to_string(first));
      const std::string key = fresh_key();
      auto subject = make(key);
      ShortMemory memory(ShortMemory::For::this_thread, first);
      call(subject, memory);
      memory.end();
      expect_all_is_well(key);
      if (!memory.came() || HasFailure()) return;
    }
  }

  void expect_all_is_well(const std::string& key) {
    truth.config_set("min-replicas-to-write", "0");
    const auto left = truth.pttl(key);
    EXPECT_TRUE(left != -1 && left <= options.ttl.count()) << left;
    // The one connection that there may be was given back.
    Lease next = taken(client, "next", options);
    EXPECT_EQ(next.release(), ReleaseOutcome::released) << next.last_error().detail;
  }

  // What may have happened since a lease was acquired, so that its verbs have more to do than usual.
  struct Turn {
    std::string what;
    std::function<void(const std::string& key)> take;
  };
  const std::vector<Turn> turns{
      {"all being well", [](const std::string&) {}},
      {"the server having forgotten the scripts",
       [this](const std::string&) {
         truth.command({"SCRIPT", "FLUSH"});
       }},
      {"the connection being cut",
       [this](const std::string&) {
         truth.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"});
       }},
      {"another having it",
       [this](const std::string& key) {
         truth.command({"SET", key, "another's", "PX", "9000"});
       }},
      {"the server refusing", [this](const std::string&) { truth.config_set("min-replicas-to-write", "1"); }},
  };

  template <class Call>
  void each_turn(const std::string& verb, Call call) {
    for (const Turn& turn : turns) {
      each_allocation(
          verb + ", " + turn.what,
          [&](const std::string& key) {
            std::optional<Lease> lease = taken(client, key, options);
            turn.take(key);
            return lease;
          },
          call);
    }
  }

  RedisServer server;
  RawClient truth{server.unix_url()};
  Client client{server.url(), {.max_connections = 1}};
};

TEST_F(OutOfMemoryCalls, RenewReportsOutOfMemoryWithReason) {
  each_turn("renew", [](std::optional<Lease>& lease, ShortMemory& memory) {
    const RenewOutcome outcome = lease->renew();
    const Error& error = lease->last_error();
    memory.end();
    EXPECT_EQ(outcome == RenewOutcome::renewed, !error.code) << to_string(outcome) << ": " << error.detail;
    EXPECT_EQ(outcome == RenewOutcome::lost, !lease->held());
  });
}

TEST(OutOfMemoryAsync, EachOperationCompletesAndLeavesNoLease) {
  for (int first = 1;; ++first) {
    SCOPED_TRACE(first);
    Client client("memory:");
    AsyncCaller caller(client);
    ShortMemory memory(ShortMemory::For::the_library, first);
    if (auto guard = caller.acquire("key", {.ttl = 1h, .op_timeout = 50ms}).guard()) caller.release(*std::move(guard));
    memory.end();
    ASSERT_TRUE(eventually([&] { return !client.inspect("key").value().held; }, 60s));
    if (!memory.came()) return;
  }
}

TEST_F(OutOfMemoryCalls, ReleaseReportsOutOfMemoryWithReason) {
  each_turn("release", [](std::optional<Lease>& lease, ShortMemory& memory) {
    const ReleaseOutcome outcome = lease->release();
    const Error& error = lease->last_error();
    memory.end();
    EXPECT_EQ(outcome == ReleaseOutcome::released, !error.code) << to_string(outcome) << ": " << error.detail;
    EXPECT_FALSE(lease->held());
  });
}

TEST_F(OutOfMemoryCalls, LeaseDestructorSurvivesOutOfMemory) {
  each_turn("~Lease", [](std::optional<Lease>& lease, ShortMemory&) { lease.reset(); });
  each_turn("Lease::abandon", [](std::optional<Lease>& lease, ShortMemory&) { lease->abandon(); });
  Lease empty = client.adopt("other", OwnerToken("other's"));
  each_turn("Lease = Lease", [&](std::optional<Lease>& lease, ShortMemory&) {
    *lease = std::move(empty);
    empty = *std::move(lease);
    EXPECT_FALSE(lease->last_error().code);
  });
}

TEST_F(OutOfMemoryCalls, GuardDestructorSurvivesOutOfMemory) {
  const auto guard = [this](const std::string& key) {
    LeaseOptions guard_options = options;
    guard_options.on_lost = [](LossCause) {};
    return std::make_unique<LeaseGuard>(guarded(client, key, guard_options));
  };
  each_allocation("~LeaseGuard", guard, [](std::unique_ptr<LeaseGuard>& it, ShortMemory&) { it.reset(); });
  if (!frames_are_pooled) return;
  each_allocation("LeaseGuard::release", guard, [](std::unique_ptr<LeaseGuard>& it, ShortMemory& memory) {
    const ReleaseOutcome outcome = it->release();
    memory.end();
    EXPECT_EQ(outcome, ReleaseOutcome::released) << it->last_error().detail;
  });
}

// Work that could not be told of a loss is told to stop at once.
TEST_F(OutOfMemoryCalls, StopTokenStaysStoppableWhenOutOfMemory) {
  const auto guard = [this](const std::string& key) {
    return std::make_unique<LeaseGuard>(guarded(client, key, options));
  };
  each_allocation("stop_token", guard, [](std::unique_ptr<LeaseGuard>& it, ShortMemory& memory) {
    const std::stop_token token = it->stop_token();
    memory.end();
    EXPECT_TRUE(token.stop_possible());
    EXPECT_TRUE(memory.came() || !token.stop_requested());
  });
}

TEST_F(OutOfMemoryCalls, GuardWithoutClientReportsLossWhenOutOfMemory) {
  struct Left {
    std::optional<LeaseGuard> guard;
    LossRecorder loss;
  };
  const auto left = [this](const std::string& key) {
    auto it = std::make_unique<Left>();
    Client gone(server.url());
    it->guard.emplace(guarded(gone, key, {.ttl = 50ms, .renew = false, .on_lost = it->loss.recorder()}));
    return it;
  };
  each_allocation("held", left, [](std::unique_ptr<Left>& it, ShortMemory&) {
    while (it->guard->held()) pause_for(1ms);
    EXPECT_EQ(it->loss.times, 1);
  });
}

TEST_F(OutOfMemoryCalls, ClaimDestructorSurvivesOutOfMemory) {
  const auto claim = [this](const std::string& key) {
    EXPECT_TRUE(reachable(client));
    const Stopped stopped(server);
    for (;;) {  // if this thread gets no time for 20 ms, nothing is sent
      AcquireResult result = client.try_acquire(key, limited(20ms, options.ttl));
      if (result.outcome() != AcquireOutcome::unavailable) return std::optional(claim_of(std::move(result)));
    }
  };
  each_allocation("~Claim", claim, [](std::optional<Claim>& it, ShortMemory&) { it.reset(); });
  const auto named = [&](const std::string& key) { return std::pair(key, claim(key)); };
  each_allocation("Claim::retry", named, [this](std::pair<std::string, std::optional<Claim>>& it, ShortMemory& memory) {
    try {
      const AcquireResult result = (*std::move(it.second)).retry(deadline_in(5s));
    } catch (const std::bad_alloc&) {
      EXPECT_TRUE(memory.came());
    }
    memory.end();
    it.second.reset();
    EXPECT_TRUE(eventually([&] { return !truth.exists(it.first); })) << "it stays for " << truth.pttl(it.first);
  });
  each_allocation("Claim::abandon", claim, [](std::optional<Claim>& it, ShortMemory&) { (*std::move(it)).abandon(); });
}

TEST_F(OutOfMemoryCalls, BadAllocLeavesClientUnchanged) {
  const auto nothing = [](const std::string& key) { return key; };
  const auto each = [&](const std::string& what, auto call) {
    each_allocation(what, nothing, [&](const std::string& key, ShortMemory& memory) {
      try {
        call(key);
      } catch (const std::bad_alloc&) {
        EXPECT_TRUE(memory.came());
      } catch (const std::exception& error) {  // of what was tried in vain
        EXPECT_TRUE(memory.came()) << error.what();
      }
      memory.end();
      EXPECT_TRUE(eventually([&] { return !truth.exists(key); })) << "what it got stays for " << truth.pttl(key);
    });
  };
  each("try_acquire", [&](const std::string& key) { (void)client.try_acquire(key, options); });
  each("a guard", [&](const std::string& key) { const LeaseGuard guard(client, key, options); });
  each("inspect", [&](const std::string& key) { (void)client.inspect(key); });
  each("break_lease", [&](const std::string& key) { (void)client.break_lease(key); });
  each("ping", [&](const std::string&) { (void)client.ping(); });
  each("a Client", [&](const std::string& key) {
    Client other(server.url());
    const LeaseGuard guard(other, key, options);
  });
  const Lease busy = taken(client, "busy", options);
  LeaseOptions waiting = options;
  waiting.wait = 30ms;
  each("acquire", [&](const std::string&) { (void)client.acquire("busy", waiting); });
  each("a Client that waits", [&](const std::string&) { (void)Client(server.url()).acquire("busy", waiting); });
}

// A lease, and somebody who waits for it.
struct Contended {
  Contended(Client& client, const std::string& key, const LeaseOptions& options)
      : lease(taken(client, key, options)), waiter([&client, key, this] {
          const LeaseOptions waiting{.wait = 10s, .label = std::string(100, 'l')};
          served = client.acquire(key, waiting).outcome() == AcquireOutcome::acquired;
        }) {
    EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 1; }));
  }
  Lease lease;
  bool served{false};
  std::thread waiter;
};

TEST_F(OutOfMemoryCalls, InMemoryReleaseServesWaiterDespiteFailedAllocation) {
  Client local("memory:");
  each_allocation(
      "release", [&](const std::string& key) { return std::make_unique<Contended>(local, key, options); },
      [](std::unique_ptr<Contended>& it, ShortMemory& memory) {
        (void)it->lease.release();
        memory.end();
        it->waiter.join();
        EXPECT_TRUE(it->served);
      });
}

// A child starts from zero, which takes memory.
TEST(OutOfMemoryHandling, MetricsSurviveOutOfMemoryInForkedChild) {
  Metrics metrics;
  metrics.connected({});
  const auto statuses = run_children(1, [&](int) {
    ShortMemory memory(ShortMemory::For::this_thread, 1, 1min);
    metrics.connected({});
    memory.end();
    metrics.connected({});
    if (!memory.came() || metrics.snapshot().connected != 1) throw std::runtime_error("not counted from zero");
  });
  EXPECT_EQ(statuses, std::vector<int>{0});
}

TEST(OutOfMemoryHandling, OutOfMemoryIsNotReportedAsBadReply) {
  const std::string reply = "*2\r\n$9000\r\n" + std::string(9'000, 'x') + "\r\n:1\r\n";
  bool came = true;
  for (int first = 1; came; ++first) {
    ReplyReader reader;
    const ShortMemory memory(ShortMemory::For::this_thread, first);
    try {
      reader.feed(reply);
      EXPECT_EQ(reader.next(), ReplyReader::State::ready) << reader.last_error();
    } catch (const std::bad_alloc&) {
      // It says what is the matter.
    }
    came = memory.came();
  }
}

}  // namespace
}  // namespace redlease
