// The driver of redis-plus-plus' RedMutex. README.md says what a driver does.
//   peer_redis_plus_plus lock|try_lock <port> <key> <ttl>
//   peer_redis_plus_plus --version
#include <fmt/format.h>
#include <sw/redis++/patterns/redlock.h>
#include <sw/redis++/redis++.h>
#include <sw/redis++/version.h>

#include <exception>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "driver.hpp"

namespace {

std::string name_and_version() {
  return fmt::format("redis-plus-plus {}.{}.{}", sw::redis::VERSION_MAJOR, sw::redis::VERSION_MINOR,
                     sw::redis::VERSION_PATCH);
}

// lock(), which std::lock_guard calls, sleeps for 0 to 5 ms before each attempt, even the first. That gives the other
// waiters their chance. Calling try_lock() first skips the first sleep, so it is the fastest use of a RedMutex.
enum class Way { plain_lock, try_lock_first };

void take(sw::redis::RedMutex& mutex, Way way) {
  if (way == Way::try_lock_first && mutex.try_lock()) return;
  mutex.lock();
}

void run(Way way, const std::string& port, const std::string& key, std::chrono::milliseconds ttl) {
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
  const auto acquire = [&](const std::string& name) {
    mutex.emplace(redis, name, /*auto_extend_err_callback=*/nullptr, options, watcher);
    take(*mutex, way);
  };

  const auto cycles = [&](std::istream& words) {
    std::size_t maximum = 0;
    words >> maximum;
    return bench::time_each(maximum, [&] {
      acquire(bench::next_free_key(key));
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
      take(own, way);
      own.unlock();
    });
  };
  const auto turns = [&](std::istream& words) {
    return bench::take_turns(words, [&] { acquire(key); }, [&] { mutex->unlock(); });
  };
  const auto updates = [&](std::istream& words) {
    const bench::Updates line(words);
    while (redis_of_thread.size() < line.threads) redis_of_thread.push_back(connect());
    return line.count(key, [&](std::size_t thread, const std::string& account) {
      const auto& client = redis_of_thread[thread];
      sw::redis::RedMutex own(client, account + ":lock", /*auto_extend_err_callback=*/nullptr, options, watcher);
      take(own, way);
      const auto old = client->hget(account, "balance");
      client->hset(account, "balance", std::to_string((old ? std::stoll(*old) : 0) + 1));
      own.unlock();
    });
  };
  bench::drive(name_and_version() + (way == Way::plain_lock ? ", plain `lock()`" : ", `try_lock()` first"),
               {{"cycles", cycles}, {"threads", threads}, {"turns", turns}, {"updates", updates}});
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (argc == 2 && first == "--version") {
    std::cout << name_and_version() << '\n';
    return 0;
  }
  if (argc != 5 || (first != "lock" && first != "try_lock")) {
    std::cerr << "usage: peer_redis_plus_plus lock|try_lock <port> <key> <ttl>, or --version\n";
    return 2;
  }
  try {
    const Way way = first == "lock" ? Way::plain_lock : Way::try_lock_first;
    run(way, argv[2], argv[3], std::chrono::milliseconds(std::stoi(argv[4])));
    return 0;
  } catch (const std::exception& e) {
    std::cerr << "peer_redis_plus_plus: " << e.what() << '\n';
    return 1;
  }
}
