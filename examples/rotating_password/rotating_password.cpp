// Holds a lease while the server's password changes. An agent keeps the current password or token in a file.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <thread>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  if (argc != 2) throw std::invalid_argument("usage: rotating_password FILE");
  // The library calls this function later, on one of its own threads, so capture by value.
  const auto read_token = [file = std::string(argv[1])](const redlease::Endpoint&) {
    std::string token;
    if (!std::getline(std::ifstream(file), token)) throw std::runtime_error("no token in " + file);
    return redlease::Credentials{.user = "app", .password = token, .valid_for = 15min};
  };
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url, {.credentials = read_token}};

  const auto lease = redis.acquire("export", {.ttl = 4s, .wait = 10s});
  for (int page = 1; page <= 6; ++page) {
    lease.ensure_held();
    std::println("page {}", page);
    std::this_thread::sleep_for(1s);
  }
  return EXIT_SUCCESS;
} catch (const std::exception& error) {
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
