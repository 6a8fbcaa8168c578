// Takes one of two GPUs, and renders a frame for each line of its input.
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

int main() try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  const auto permit = redis.acquire(redlease::semaphore("gpu", {.limit = 2}), {.wait = 1min});
  const redlease::SemaphoreGuard::Slot gpu = permit.slot().value();
  for (std::string frame; std::getline(std::cin, frame);) {
    permit.ensure_held();
    std::println("{} on GPU {} with fence {}", frame, gpu.index, gpu.fence);
  }
} catch (const std::exception& error) {  // The server is unreachable, or the lease stayed busy or was lost.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
