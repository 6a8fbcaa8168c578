// Tests leader election with run_as_leader(), and what followers see through watch_leader() and current_leader().
#include <stop_token>
#include <system_error>
#include <utility>
#include <vector>

#include "framework/fixtures/each_backend.hpp"
#include "framework/servers/raw_client.hpp"

namespace redlease::each_backend {
namespace {

// Starts candidates and followers on threads. `history` gets "+a" when candidate "a" begins to lead, and "-a" when its
// work ends. `seen` gets the label of each leader that a follower sees, or "?" if there is none.
struct Participants {
  std::jthread candidate(Client& client, const std::string& label) {
    const auto work = [this, label](const LeaseGuard& guard) {
      const FencingToken term = guard.fencing_token();
      EXPECT_GT(term, std::exchange(last_term, term));
      history += "+" + label;
      while (!guard.stop_token().stop_requested()) sleep_for(10ms);
      sleep_for(100ms);
      history += "-" + label;
    };
    return wait_until_started(std::jthread([&client, label, work](const std::stop_token& stop) {
      run_as_leader(client, "leader", {.ttl = 3s, .label = label}, stop, work);
    }));
  }
  std::jthread follower(Client& client) {
    return wait_until_started(std::jthread([this, &client](const std::stop_token& stop) {
      watch_leader(client, "leader", stop, [this](const auto& leader) { seen += leader ? leader->label : "?"; });
    }));
  }
  static std::jthread wait_until_started(std::jthread thread) {
    sleep_for(510ms);
    return thread;
  }

  std::string history, seen;
  FencingToken last_term{};
};

struct Election : EachBackend, Participants {};
INSTANTIATE_TEST_SUITE_P(, Election, all_backends, backend_name);

TEST_P(Election, NextLeadsAsSoonAsTheWorkHasEnded) {
  const auto watcher = follower(other);
  auto a = candidate(client, "a"), b = candidate(other, "b"), c = candidate(client, "c");
  c = {};
  a = {};
  sleep_for(50ms);
  EXPECT_EQ(history, "+a-a+b");
  EXPECT_EQ(current_leader(client, "leader").value().value().term, last_term);
  sleep_for(1s);
  b = {};
  sleep_for(1s);
  EXPECT_EQ(seen, "?ab?");
}

TEST_P(Election, StopReachesTheWork) {
  std::stop_source resign;
  run_as_leader(client, "leader", {}, resign.get_token(), [&](const LeaseGuard& guard) {
    EXPECT_FALSE(guard.stop_token().stop_requested());
    resign.request_stop();
    EXPECT_TRUE(guard.stop_token().stop_requested());
  });
}

TEST_P(Election, LeaderStandsAgainAfterALoss) {
  const auto a = candidate(client, "a");
  break_lease("leader");
  sleep_for(4s);
  EXPECT_EQ(history, "+a-a+a");
}

struct ElectionAtServer : OneServer, Participants {};

TEST_F(ElectionAtServer, OutageEndsTheTermButNotTheCandidacy) {
  const auto a = candidate(client, "a"), watcher = follower(other);
  servers.primary().kill();
  sleep_for(1s);
  EXPECT_EQ(history, "+a");
  EXPECT_EQ(seen, "a");
  sleep_for(9s);
  EXPECT_EQ(history, "+a-a");
  EXPECT_EQ(seen, "a?");
  servers.primary().restart(sim::Node::Data::lost, 1s);
  sleep_for(5s);
  EXPECT_EQ(history, "+a-a+a");
  EXPECT_EQ(seen, "a?a");
}

TEST_F(ElectionAtServer, HangEndsTheTermButNotTheCandidacy) {
  const auto a = candidate(client, "a");
  servers.primary().host().pause();
  sleep_for(10s);
  EXPECT_EQ(history, "+a-a");
  servers.primary().host().resume();
  sleep_for(5s);
  EXPECT_EQ(history, "+a-a+a");
}

TEST_F(ElectionAtServer, OnlyALossStartsAnotherTerm) {
  int terms = 0;
  const auto begin = sim::now();
  run_as_leader(client, "leader", {}, {}, [&](auto&&...) {
    if (++terms == 1) throw LeaseLost({Errc::lost, "the resource refused the fence"});
    if (terms == 2) break_lease("leader");
  });
  EXPECT_EQ(terms, 3);
  EXPECT_GE(sim::now() - begin, 200ms);
  const auto fail = [](auto&&...) { throw std::range_error("work"); };
  EXPECT_THROW(run_as_leader(client, "leader", {}, {}, fail), std::range_error);
  EXPECT_FALSE(current_leader(client, "leader").value());

  RawClient(url).set("leader", "another library's token");
  EXPECT_EQ(current_leader(client, "leader").value(), Leader{});
  EXPECT_THROW(run_as_leader(client, "leader", {.wait = 1s}, {}, fail), AcquireError);
}

TEST_F(ElectionAtServer, WriteThatFindsTheLossStartsAnotherTerm) {
  int terms = 0;
  run_as_leader(client, "leader", {}, {}, [&](const LeaseGuard& guard) {
    if (++terms == 1) break_lease("leader");
    client.write(guard, {{"SET", "term", terms}}).value();
  });
  EXPECT_EQ(terms, 2);
}

// A guarded write gives up its lease when its outcome is unknown. After fenced_set(), the lease is still held.
TEST_F(ElectionAtServer, UnknownWriteStartsAnotherTerm) {
  int terms = 0;
  std::jthread outage;
  run_as_leader(client, "leader", {.ttl = 10min}, {}, [&](const LeaseGuard& guard) {
    if (++terms < 3) {
      servers.primary().host().pause();
      outage = start([this, length = terms == 1 ? 5s : 11min] {
        sleep_for(length);
        servers.primary().host().resume();
      });
    }
    if (terms == 1) fenced_set(client, "term", "1", guard.fencing_token()).value();
    client.write(guard, {{"SET", "count", terms}}).value();
  });
  EXPECT_EQ(terms, 3);
}

TEST_F(ElectionAtServer, WriteThatTheEndOfTheTermCancelsIsNoError) {
  int terms = 0;
  std::stop_source resign;
  const LeaseOptions options{.ttl = 3s, .max_hold = 2s, .stop_before = 1s};
  run_as_leader(client, "leader", options, resign.get_token(), [&](const LeaseGuard& guard) {
    if (++terms == 2) resign.request_stop();
    sleep_for(1500ms);
    client.write(guard, {{"SET", "term", terms}}, guard.stop_token()).value();
    ADD_FAILURE();
  });
  EXPECT_EQ(terms, 2);
}

TEST_F(ElectionAtServer, ErrorThatTheEndOfTheTermDoesNotExplainIsPassedOn) {
  const auto is_passed_on = [&](std::error_code code, bool is_term_over) {
    std::stop_source resign;
    const auto work = [&](const LeaseGuard&) {
      if (is_term_over) resign.request_stop();
      throw std::system_error(code);
    };
    return thrown_by<std::system_error>([&] {
             run_as_leader(client, "leader", {}, resign.get_token(), work);
           }).code() == code;
  };
  EXPECT_TRUE(is_passed_on(Errc::denied, /*is_term_over=*/false));
  EXPECT_TRUE(is_passed_on(Errc::command_failed, /*is_term_over=*/true));
  EXPECT_TRUE(is_passed_on(make_error_code(std::errc::timed_out), /*is_term_over=*/true));
}

// After the pause, the guard's stop token is stopped only once a background thread has run. held() is false at once, so
// a leader that checks it before each step begins no further step.
TEST_F(ElectionAtServer, PausedLeaderBeginsNoStepUnderItsSuccessor) {
  sim::Host& host = sim::Host::add("10.9.0.1");
  for (int round = 0; round < 10; ++round) {
    int steps = 0;
    std::stop_source resign;
    std::jthread leader = host.spawn([&] {
      run_as_leader(Client(url), "leader", {.ttl = 3s}, resign.get_token(), [&](const LeaseGuard& guard) {
        for (; guard.held(); sleep_for(100ms)) ++steps;
        resign.request_stop();
      });
    });
    sleep_for(550ms);
    host.pause();
    const int before = steps;
    EXPECT_GT(before, 0);
    const LeaseGuard successor{other, "leader", {.wait = 10s}};
    host.resume();
    leader.join();
    EXPECT_EQ(steps, before);
  }
}

TEST_F(ElectionAtServer, WaitThatIsOverAlreadyIsOneTry) {
  int terms = 0;
  const auto lead = [&] { run_as_leader(client, "leader", {.wait = -1ms}, {}, [&](const LeaseGuard&) { ++terms; }); };
  lead();
  const LeaseGuard holder{other, "leader"};
  EXPECT_EQ(thrown_by(lead).outcome(), AcquireOutcome::busy);
  EXPECT_EQ(terms, 1);
  EXPECT_EQ(metrics->snapshot().busy, 1U);
}

TEST_F(ElectionAtServer, TermThatEndsBeforeItsWorkCallsNoWorkAndWaivesMinHold) {
  std::stop_source resign;
  const auto resign_at_grant = [&](Logger::Level, std::string_view line) {
    if (line.find("acquired") != std::string_view::npos) resign.request_stop();
  };
  const Client logged(url, {.observer = std::make_shared<Logger>(resign_at_grant, Logger::Level::debug)});
  run_as_leader(logged, "leader", {.min_hold = 60s}, resign.get_token(), [](auto&&...) { ADD_FAILURE(); });
  EXPECT_TRUE(client.inspect("leader").value().holders.empty());
}

// Lets a candidate wait for a minute, and returns what its Logger has written at the default level.
std::vector<std::string> log_of_standby(const std::string& url) {
  std::vector<std::string> lines;
  const auto write = [&](Logger::Level level, std::string_view line) {
    if (line.starts_with("busy")) lines.push_back(fmt::format("{} {}", to_string(level), line));
  };
  const Client logged(url, {.quarantine = 0ms, .observer = std::make_shared<Logger>(write)});
  const std::jthread candidate([&](const std::stop_token& stop) {
    run_as_leader(logged, "leader", {}, stop, [](auto&&...) { ADD_FAILURE(); });
  });
  sleep_for(1min);
  return lines;
}

TEST_P(Election, StandbyLogsOnceThatTheLeaseIsBusy) {
  const LeaseGuard leader{other, "leader"};
  const std::vector<std::string> lines = log_of_standby(url);
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_TRUE(lines[0].starts_with("info busy"));
}

TEST_P(Election, StandbyWarnsOnceOfAKeyThatNeverExpires) {
  if (GetParam() == "memory") return;  // It stores nothing but leases.
  for (std::size_t shard = 0; shard < servers.shards(); ++shard) {
    if (servers.has_hosted(shard, "leader"))
      RawClient("redis://" + servers.primary(shard).address()).set("leader", "1583100000.25");
  }
  const std::vector<std::string> lines = log_of_standby(url);
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_TRUE(lines[0].starts_with("warning busy"));
  EXPECT_TRUE(contains(lines[0], "never expires"));
}

TEST_P(Election, StandbyWarnsOnceOfALeaseThatHasLostItsExpiry) {
  if (GetParam() == "memory") return;  // Its leases always expire.
  const Lease former = other.try_acquire<Lease>("leader", {.label = "former"}).lease().value();
  for (std::size_t shard = 0; shard < servers.shards(); ++shard) {
    if (servers.has_hosted(shard, "leader"))
      RawClient("redis://" + servers.primary(shard).address()).command({"PERSIST", "leader"});
  }
  const std::vector<std::string> lines = log_of_standby(url);
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_TRUE(lines[0].starts_with("warning busy")) << lines[0];
  EXPECT_TRUE(contains(lines[0], "former") && contains(lines[0], "never expires")) << lines[0];
  EXPECT_FALSE(contains(lines[0], "may be data")) << lines[0];
}

TEST_F(ElectionAtServer, WrongPasswordIsThrown) {
  Client denied(servers.urls("nobody:wrong@").front());
  const auto never = [](auto&&...) { ADD_FAILURE(); };
  EXPECT_EQ(thrown_by([&] { run_as_leader(denied, "leader", {}, {}, never); }).code(), Errc::denied);
  EXPECT_THROW(watch_leader(denied, "leader", {}, never), std::system_error);
}

}  // namespace
}  // namespace redlease::each_backend
