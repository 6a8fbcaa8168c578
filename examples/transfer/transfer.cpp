// Moves money between two accounts, which are hashes in Redis. No account is overdrawn, even by a process that is
// paused between its read and its write.
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("usage: transfer FROM TO");
  const std::string from = argv[1], to = argv[2];
  if (from == to) throw std::invalid_argument("the two accounts must differ");
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  const redlease::Client redis{url};

  const auto both = redis.acquire(redlease::multi_lease("lock:" + from, "lock:" + to), {.wait = 1min});
  const redlease::Replies old = redis.read(both, {{"HGET", from, "balance"}, {"HGET", to, "balance"}}).value();
  const std::int64_t from_balance = old[0].integer_or(0), to_balance = old[1].integer_or(0);

  std::println("{} has {}. How much goes to {}?", from, from_balance, to);
  std::fflush(stdout);
  std::int64_t amount = 0;
  std::cin >> amount;  // Your decision goes here.
  if (amount < 1 || amount > from_balance) throw std::invalid_argument("the amount must be from 1 up to the balance");

  const redlease::Result<redlease::Replies> written = redis.write(
      both, {{"HSET", from, "balance", from_balance - amount}, {"HSET", to, "balance", to_balance + amount}});
  if (written.has_value()) {
    std::println("transferred {}", amount);
    return EXIT_SUCCESS;
  }
  const redlease::Error& error = written.error();
  if (error.may_have_written) {
    std::println(stderr, "check the balances before you try again: {}", error);
  } else {
    std::println(stderr, "{}nothing has moved: {}", error.code == redlease::Errc::lost ? "a lease was lost, so " : "",
                 error);
  }
  return EXIT_FAILURE;
} catch (const std::exception& error) {  // The input is wrong, or the acquire or the read has failed.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
