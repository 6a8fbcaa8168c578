// Transfers each amount of its input between two accounts, while nobody else works on either.
#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("usage: several_names FROM TO");
  const std::string from = argv[1], to = argv[2];
  const char* url = std::getenv("REDLEASE_URL");
  redlease::Client redis{url != nullptr ? url : "redis://127.0.0.1:6379"};
  for (std::string amount; std::getline(std::cin, amount);) {
    const auto both = redis.acquire(redlease::multi_lease("lock:" + from, "lock:" + to), {.wait = 1min});
    // Your transaction goes here. Each account checks its own fence.
    std::cout << from << " -" << amount << " with fence " << both.fencing_token("lock:" + from) << std::endl;
    std::cout << to << " +" << amount << " with fence " << both.fencing_token("lock:" + to) << std::endl;
  }
} catch (const std::exception& error) {  // The server is unreachable, or an account stayed busy.
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
