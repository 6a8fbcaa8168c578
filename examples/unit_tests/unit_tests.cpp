// Unit tests of functions that work under a lease. They need no server, and move the clock instead of waiting.
#include <chrono>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <redlease/redlease.hpp>
#include <redlease/testing/manual_clock.hpp>
#include <string>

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

// The second function under test. In production, `Store` wraps your Redis client.
template <class Store>
static void withdraw(const redlease::Client& redis, Store& store, const std::string& account, int amount) {
  const auto lease = redis.acquire("lock:" + account);
  const int balance = std::stoi(store.get(account));
  store.write(redlease::if_held(lease, {{"SET", account, std::to_string(balance - amount)}}));
}

struct FakeStore {
  std::string get(const std::string& key) {
    const std::string value = values.at(key);
    after_read();
    return value;
  }
  void write(const redlease::GuardedCommand& guarded) {
    for (const auto& words : guarded.commands()) values[words.at(1)] = words.at(2);  // Each command here is a SET.
  }

  std::map<std::string, std::string> values{{"account:7", "100"}};
  std::function<void()> after_read = [] {};
};

static void check(bool holds, const char* what) {
  std::cout << (holds ? "ok      " : "FAILED  ") << what << '\n';
  if (!holds) std::exit(EXIT_FAILURE);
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

  FakeStore store;
  withdraw(redis, store, "account:7", 5);
  check(store.values["account:7"] == "95", "the holder's write is stored");
  store.after_read = [&] { (void)other_process.break_lease("lock:account:7"); };
  try {
    withdraw(redis, store, "account:7", 5);
    check(false, "a late write is refused");
  } catch (const redlease::LeaseLost&) {
    check(store.values["account:7"] == "95", "a late write is refused");
  }
}
