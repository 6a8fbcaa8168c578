// Reads a catalog item for each line of its input, under a lease that it shares with other readers. With the argument
// "write", it changes the items instead, under an exclusive lease.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

namespace {

void for_each_item(const char* action, const auto& lease) {
  for (std::string item; std::getline(std::cin, item);) {
    lease.ensure_held();
    std::println("{} {} with fence {}", action, item, lease.fencing_token());
  }
  lease.ensure_held();  // If the lease was lost during the last item, a writer may have changed that item.
}

}  // namespace

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  if (argc > 1 && std::string(argv[1]) == "write") {
    const auto writer = redis.acquire("catalog", {.wait = 1min});
    for_each_item("writes", writer);
  } else {
    const auto reader = redis.acquire(redlease::shared_lease("catalog"), {.wait = 1min});
    for_each_item("reads", reader);
  }
} catch (const std::exception& error) {  // The server is unreachable, or the lease stayed busy or was lost.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
