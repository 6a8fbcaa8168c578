#pragma once
// The part that drivers in C++ have in common. README.md says what a driver does.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <map>
#include <random>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace bench {

using Numbers = std::vector<std::int64_t>;

// Nanoseconds of CLOCK_MONOTONIC.
inline std::int64_t now_ns() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
}

inline Numbers time_each(std::size_t maximum, const std::function<void()>& cycle) {
  constexpr std::int64_t longest = 100'000'000;
  Numbers times;
  for (const std::int64_t enough = now_ns() + longest; times.size() < maximum && now_ns() < enough;) {
    const std::int64_t begun = now_ns();
    cycle();
    times.push_back(now_ns() - begun);
  }
  return times;
}

// Returns the key for the next cycle. Cycles go round a hundred keys, as a service's requests lock different orders. A
// Client that does not await its releases would otherwise wait for each of them in the next acquire.
inline std::string next_free_key(const std::string& key) {
  thread_local unsigned cycles = 0;
  ++cycles;
  return key + ':' + std::to_string(cycles % 100);
}

// Runs `cycle` on several threads until `end`, and returns how many cycles they have completed by then. `cycle` gets
// the number of its thread.
inline Numbers count_cycles(std::size_t threads, std::int64_t end, const std::function<void(std::size_t)>& cycle) {
  std::atomic<std::int64_t> completed{0};
  std::vector<std::jthread> running;
  for (std::size_t number = 0; number < threads; ++number) {
    running.emplace_back([&, number] {
      while (now_ns() < end) {
        cycle(number);
        if (now_ns() < end) ++completed;
      }
    });
  }
  for (std::jthread& thread : running) thread.join();
  return {completed.load()};
}

// The arguments of the lines `updates` and `async_updates`.
struct Updates {
  explicit Updates(std::istream& words) { words >> threads >> accounts >> end; }

  std::string account_of(const std::string& key, std::size_t thread) const {
    return key + ":account:" + std::to_string(thread % accounts);
  }

  // Carries out the line `updates`. `add_one` gets the number of its thread and the key of its account.
  Numbers count(const std::string& key, const std::function<void(std::size_t, const std::string&)>& add_one) const {
    std::vector<std::atomic<std::int64_t>> done(accounts);
    count_cycles(threads, end, [&](std::size_t thread) {
      add_one(thread, account_of(key, thread));
      ++done[thread % accounts];
    });
    return {done.begin(), done.end()};
  }

  std::size_t threads{0};
  std::size_t accounts{0};
  std::int64_t end{0};
};

// Carries out the line `turns`, whose arguments are in `words`.
inline Numbers take_turns(std::istream& words, const std::function<void()>& acquire,
                          const std::function<void()>& release) {
  std::int64_t end = 0;
  std::int64_t longest_pause = 0;
  words >> end >> longest_pause;
  std::mt19937 random(std::random_device{}());
  std::uniform_int_distribution<std::int64_t> pause(0, longest_pause);

  Numbers times;
  while (now_ns() < end) {
    times.push_back(now_ns());
    acquire();
    times.push_back(now_ns());
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    times.push_back(now_ns());
    release();
    if (longest_pause > 0) std::this_thread::sleep_for(std::chrono::nanoseconds(pause(random)));
  }
  return times;
}

// By the first word of a line; it is given the rest.
using Commands = std::map<std::string, std::function<Numbers(std::istream&)>>;

inline void drive(const std::string& name_and_version, const Commands& commands) {
  std::cout << name_and_version << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string name;
    words >> name;
    for (const std::int64_t number : commands.at(name)(words)) std::cout << number << ' ';
    std::cout << std::endl;
  }
}

}  // namespace bench
