// Provokes each of the four outcomes of try_acquire. A call of match() compiles only if it handles all four.
#include <chrono>
#include <csignal>
#include <print>
#include <redlease/redlease.hpp>

#include "example.hpp"

using namespace std::chrono_literals;
using redlease::AcquireOutcome;

namespace {

pid_t server_pid() {
  const char* pid = std::getenv("REDLEASE_SERVER_PID");
  expect(pid != nullptr, "run by examples/common/with_server, with a server that it may stop");
  return std::stoi(pid);
}

AcquireOutcome report(redlease::AcquireResult result) {
  return std::move(result).match(
      [](redlease::LeaseGuard lease) {
        std::println("acquired: {} is ours", lease.key().str());
        return AcquireOutcome::acquired;
      },
      [](redlease::Busy busy) {
        std::println("busy: {} holds it", busy.holder);
        return AcquireOutcome::busy;
      },
      [](redlease::Unknown unknown) {
        std::println("unknown: {}", unknown.error);
        return AcquireOutcome::unknown;
      },
      [](redlease::Unavailable unavailable) {
        std::println("unavailable: {}", unavailable.error);
        return AcquireOutcome::unavailable;
      });
}

}  // namespace

int main() {
  redlease::Client redis{server_url()};

  const auto held = redis.acquire("example:held", {.wait = 5s, .label = "the other one"});
  expect(report(redis.try_acquire("example:held")) == AcquireOutcome::busy, "busy");
  expect(report(redis.try_acquire("example:free")) == AcquireOutcome::acquired, "acquired");

  ::kill(server_pid(), SIGSTOP);
  expect(report(redis.try_acquire("example:free", {.op_timeout = 200ms})) == AcquireOutcome::unknown, "unknown");
  ::kill(server_pid(), SIGCONT);
  // The resumed server grants the request that timed out. But the Client has already sent a second request that
  // withdraws the first, so the lease becomes free again.
  expect(report(redis.try_acquire("example:free", {.wait = 10s})) == AcquireOutcome::acquired, "it was withdrawn");

  redlease::Client nowhere{"redis://127.0.0.1:1"};
  expect(report(nowhere.try_acquire("example:free")) == AcquireOutcome::unavailable, "unavailable");
}
