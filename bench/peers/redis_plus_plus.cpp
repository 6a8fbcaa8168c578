// The driver of redis-plus-plus' RedMutex. README.md says what a driver does.
//   peer_redis_plus_plus <port> <key> <ttl>
//   peer_redis_plus_plus --version
#include <fmt/format.h>
#include <sw/redis++/patterns/redlock.h>
#include <sw/redis++/redis++.h>
#include <sw/redis++/version.h>

#include <exception>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "driver.hpp"

namespace {

std::string name_and_version() {
  return fmt::format("redis-plus-plus {}.{}.{}", sw::redis::VERSION_MAJOR, sw::redis::VERSION_MINOR,
                     sw::redis::VERSION_PATCH);
}

void run(const std::string& port, const std::string& key, std::chrono::milliseconds ttl) {
  // Each thread that takes locks has a connection of its own, so that it never has to wait for one.
  const auto connect = [&] { return std::make_shared<sw::redis::Redis>("tcp://127.0.0.1:" + port); };
  const auto redis = connect();
  std::vector<std::shared_ptr<sw::redis::Redis>> redis_of_thread;
  // The watcher renews the locks. A RedMutex that is not given one starts a thread of its own.
  const auto watcher = std::make_shared<sw::redis::LockWatcher>();
  const sw::redis::RedMutexOptions options{.ttl = ttl};

  // Each acquisition gets a new RedMutex. The watcher keeps a timer for every acquisition, even after the unlock, so
  // it would renew a reused mutex many times over.
  std::optional<sw::redis::RedMutex> mutex;
  const auto try_lock = [&](const std::string& name) {
    mutex.emplace(redis, name, /*auto_extend_err_callback=*/nullptr, options, watcher);
    return mutex->try_lock();
  };

  const auto cycles = [&](std::istream& words) {
    std::size_t maximum = 0;
    words >> maximum;
    return bench::time_each(maximum, [&] {
      if (!try_lock(bench::next_free_key(key))) throw std::runtime_error("a key that should be free is held");
      mutex->unlock();
    });
  };
  const auto threads = [&](std::istream& words) {
    std::size_t count = 0;
    std::int64_t end = 0;
    words >> count >> end;
    while (redis_of_thread.size() < count) redis_of_thread.push_back(connect());
    return bench::count_cycles(count, end, [&](std::size_t thread) {
      sw::redis::RedMutex own(redis_of_thread[thread], bench::next_free_key(key + ':' + std::to_string(thread)),
                              /*auto_extend_err_callback=*/nullptr, options, watcher);
      if (!own.try_lock()) throw std::runtime_error("a key that should be free is held");
      own.unlock();
    });
  };
  const auto turns = [&](std::istream& words) {
    std::int64_t end = 0;
    words >> end;
    const auto acquire = [&] {
      // lock() sleeps for up to 5 ms before its first attempt, even if the key is free.
      if (!try_lock(key)) mutex->lock();
    };
    return bench::take_turns(end, acquire, [&] { mutex->unlock(); });
  };
  bench::drive(name_and_version(), {{"cycles", cycles}, {"threads", threads}, {"turns", turns}});
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2 && std::string_view(argv[1]) == "--version") {
    std::cout << name_and_version() << '\n';
    return 0;
  }
  if (argc != 4) {
    std::cerr << "usage: peer_redis_plus_plus <port> <key> <ttl>, or --version\n";
    return 2;
  }
  try {
    run(argv[1], argv[2], std::chrono::milliseconds(std::stoi(argv[3])));
    return 0;
  } catch (const std::exception& e) {
    std::cerr << "peer_redis_plus_plus: " << e.what() << '\n';
    return 1;
  }
}
