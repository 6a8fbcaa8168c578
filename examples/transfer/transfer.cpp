// Moves money between two accounts, which are hashes in Redis. No account is overdrawn, even by a process that is
// paused between its read and its write.
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

#include "data_connection.hpp"

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  std::signal(SIGPIPE, SIG_IGN);  // hiredis raises it on a closed connection
  if (argc != 3) throw std::invalid_argument("usage: transfer FROM TO");
  const std::string from = argv[1], to = argv[2];
  if (from == to) throw std::invalid_argument("the two accounts must differ");
  const char* from_environment = std::getenv("REDLEASE_URL");
  const std::string url = from_environment != nullptr ? from_environment : "redis://127.0.0.1:6379";
  const redlease::Client redis{url};
  DataConnection data{url};

  const auto both = redis.acquire(redlease::multi_lease("lock:" + from, "lock:" + to), {.wait = 1min});
  const long long from_balance = std::stoll(data.send({"HGET", from, "balance"}).value_or("0"));
  const long long to_balance = std::stoll(data.send({"HGET", to, "balance"}).value_or("0"));

  std::cout << from << " has " << from_balance << ". How much goes to " << to << '?' << std::endl;
  long long amount = 0;
  std::cin >> amount;  // Your decision goes here.
  if (amount < 1 || amount > from_balance) throw std::invalid_argument("the amount must be from 1 up to the balance");

  const auto write = redlease::if_held(both, {{"HSET", from, "balance", std::to_string(from_balance - amount)},
                                              {"HSET", to, "balance", std::to_string(to_balance + amount)}});
  try {
    data.write(write);
  } catch (const std::exception&) {  // After NoAnswer, TOOOLD or LEASELOST, an attempt without a reply may have run.
    std::cerr << "the money may have moved, so check the balances before you try again\n";
    throw;
  }
  std::cout << "transferred " << amount << '\n';
} catch (const redlease::LeaseLost& loss) {
  std::cerr << "a lease was lost: " << loss.what() << '\n';
  return EXIT_FAILURE;
} catch (const std::exception& error) {  // The input is wrong, or a Redis command or the acquire has failed.
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
