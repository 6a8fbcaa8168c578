// Eight threads make thumbnails in a folder that several machines share. Each picture is rendered once, by the thread
// that gets its lease first. All threads use one Client. If a lease is lost, two machines may render the same picture.
// Where that would do harm, check the fence.
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <vector>

using namespace std::chrono_literals;

namespace {

constexpr int pictures = 100;

void render(const std::filesystem::path& thumbnail, const redlease::LeaseGuard& lease) {
  // The fence makes the temporary file's name unique, so a process that has lost the lease cannot spoil another's file.
  const std::string unfinished = thumbnail.string() + '.' + std::to_string(to_integer(lease.fencing_token()));
  std::ofstream file{unfinished};
  file << "a small picture\n";
  file.close();
  if (!file) throw std::runtime_error("cannot write " + unfinished);
  std::filesystem::rename(unfinished, thumbnail);
}

void work(redlease::Client& redis, const std::filesystem::path& folder, std::atomic<int>& next,
          std::atomic<int>& made) {
  for (int picture = next++; picture < pictures; picture = next++) {
    const std::string name = std::to_string(picture) + ".thumbnail";
    const redlease::AcquireResult result = redis.try_acquire("render:" + name, {.ttl = 30s});
    if (result.busy()) continue;
    const redlease::LeaseGuard& lease = *result;  // throws if the acquire has failed
    // Look for the file only while holding the lease. Otherwise another machine could finish it just after the check.
    if (std::filesystem::exists(folder / name)) continue;
    render(folder / name, lease);
    ++made;
  }
}

}  // namespace

int main(int argc, char** argv) try {
  const std::filesystem::path folder = argc > 1 ? argv[1] : ".";
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  std::atomic<int> next{0};
  std::atomic<int> made{0};
  std::vector<std::future<void>> pool;
  for (int thread = 0; thread < 8; ++thread) {
    pool.push_back(std::async(std::launch::async, [&] { work(redis, folder, next, made); }));
  }
  for (std::future<void>& thread : pool) thread.get();  // throws what the thread has thrown
  std::println("rendered {} of {}", made.load(), pictures);
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // A file could not be written, or an acquire has failed.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
