// Shares a lock with programs in other languages that still take it with `SET NX PX`. Each program adds to a number in
// a file, and no addition may be lost. This one polls as they do, because waiters in redlease's queue would always be
// served before them.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <print>
#include <random>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <thread>

using namespace std::chrono_literals;

namespace {

void add_one(const char* path) {
  long balance = 0;
  if (!(std::ifstream{path} >> balance)) throw std::runtime_error("there is no number in the file");
  std::ofstream file{path};
  file << balance + 1 << '\n';
  file.close();
  if (!file) throw std::runtime_error("the number could not be written");
}

}  // namespace

int main(int argc, char** argv) try {
  const char* path = argc > 1 ? argv[1] : "balance";
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  std::minstd_rand random{std::random_device{}()};
  std::uniform_int_distribution<int> milliseconds{5, 20};
  for (int added = 0; added < 20;) {
    {
      // Use exactly the key that the other programs lock, including any prefix that their library adds.
      const redlease::AcquireResult result = redis.try_acquire("balance", {.ttl = 30s});
      if (!result.busy()) {
        result->ensure_held();  // also throws if the acquire has failed
        add_one(path);
        ++added;
      }
    }
    std::this_thread::sleep_for(redlease::Millis{milliseconds(random)});  // Give the others a chance to get the lock.
  }
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // The file could not be used, an acquire has failed, or the lease was lost.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
