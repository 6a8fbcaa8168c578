// Unit tests of functions that work under a lease. They need no server, and move the clock instead of waiting.
#include <chrono>
#include <cstdlib>
#include <functional>
#include <map>
#include <print>
#include <redlease/redlease.hpp>
#include <redlease/testing/manual_clock.hpp>
#include <string>
#include <vector>

using namespace std::chrono_literals;

// The first function under test. Returns how many letters it has sent.
static int send_letters(const redlease::Client& redis, int letters, const std::function<void(int)>& send) {
  const redlease::AcquireResult result = redis.try_acquire("letters", {.ttl = 30s});
  if (result.busy()) return 0;                  // Another process is sending the letters.
  const redlease::LeaseGuard& lease = *result;  // throws if the acquire has failed
  int sent = 0;
  while (sent < letters && lease.held()) send(++sent);
  return sent;
}

// The second function under test.
static redlease::Result<redlease::Replies> withdraw(const redlease::Client& redis, const std::string& key, int amount) {
  return redis.update("lock:" + key, {{"GET", key}}, [&](const redlease::Replies& old) -> redlease::Commands {
    return {{"SET", key, old[0].integer() - amount}};
  });
}

static void check(bool holds, const char* what) {
  std::println("{:8}{}", holds ? "ok" : "FAILED", what);
  if (!holds) std::exit(EXIT_FAILURE);
}

static void check_withdrawals() {
  std::map<std::string, std::string> values{{"account:7", "100"}};
  std::function<void()> during_read = [] {};
  const auto store = [&](const std::vector<std::string>& words) -> redlease::CommandReply {
    if (words.at(0) == "SET") {
      values[words.at(1)] = words.at(2);
      return "OK";
    }
    during_read();
    return values.at(words.at(1));
  };
  const redlease::Client redis{"memory:", {.store = store}};

  check(withdraw(redis, "account:7", 5).has_value() && values["account:7"] == "95", "the holder's write is stored");
  during_read = [&] { redis.break_lease("lock:account:7").value(); };
  check(withdraw(redis, "account:7", 5).error().code == redlease::Errc::lost, "a late write is refused");
  check(values["account:7"] == "95", "it changes nothing");
}

int main() {
  redlease::ManualClock clock;
  const redlease::Client redis{"memory:test", {.clock = &clock}};
  // Clients with the same "memory:" name share their leases, as if they used one server.
  const redlease::Client other_process{"memory:test", {.clock = &clock}};

  check(send_letters(redis, 3, [](int) {}) == 3, "all letters are sent");
  {
    const auto other = other_process.acquire("letters");
    check(send_letters(redis, 3, [](int) {}) == 0, "nothing is sent while another process has the lease");
  }
  const auto pause_at_second = [&clock](int letter) {
    if (letter == 2) clock.advance(31s);  // as if the process had been paused for longer than the ttl
  };
  check(send_letters(redis, 3, pause_at_second) == 2, "no letter is sent after the lease was lost");
  check(send_letters(other_process, 3, [](int) {}) == 3, "another process can go on");

  check_withdrawals();
}
