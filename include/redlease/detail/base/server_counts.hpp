#pragma once
// Counts the successful and failed attempts to connect to each server, for Metrics. Any thread that reports an event
// may add to the counts, which allocates nothing, and takes a lock only for a failure.
#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/failure_streak.hpp"
#include "redlease/metrics.hpp"

namespace redlease::inline v0::detail {

// The table has a fixed size, so only the first 32 servers are counted.
class ServerCounts {
 public:
  void add(std::string_view server, bool connected) noexcept {
    if (server.empty() || server.size() > max_name_size) return;
    // A thread claims a place in the table by storing the hash of the server's name, and copies the name afterwards.
    // Other threads compare only the hash, so they need not wait for the copy.
    const std::uint64_t id = std::hash<std::string_view>{}(server) | 1;  // never 0, which marks a free place
    for (Place& place : places_) {
      std::uint64_t owner = place.id.load(std::memory_order_relaxed);
      if (owner == 0 && place.id.compare_exchange_strong(owner, id, std::memory_order_relaxed)) {
        std::ranges::copy(server, place.name.begin());
        place.name_size.store(server.size(), std::memory_order_release);
        owner = id;
      }
      if (owner != id) continue;
      if (connected) {
        place.connected.fetch_add(1, std::memory_order_relaxed);
        place.streak.end();
      } else {
        place.failed.fetch_add(1, std::memory_order_relaxed);
        place.streak.add_failure();
      }
      return;
    }
  }

  std::vector<MetricsSnapshot::ServerConnects> read() const {
    std::vector<MetricsSnapshot::ServerConnects> all;
    for (const Place& place : places_) {
      const std::size_t size = place.name_size.load(std::memory_order_acquire);
      if (size == 0) continue;  // the place is free, or its name is still being written
      all.push_back({std::string(place.name.data(), size), place.connected.load(std::memory_order_relaxed),
                     place.failed.load(std::memory_order_relaxed), place.streak.length()});
    }
    return all;
  }

 private:
  static constexpr std::size_t max_servers = 32;
  // This is enough for the URL of a unix socket, even if each byte of its path is written as %XX.
  static constexpr std::size_t max_name_size = 352;

  struct Place {
    std::atomic<std::uint64_t> id{0};
    std::atomic<std::uint64_t> connected{0}, failed{0};
    FailureStreak streak;
    std::atomic<std::size_t> name_size{0};
    std::array<char, max_name_size> name{};
  };
  std::array<Place, max_servers> places_{};
};

}  // namespace redlease::inline v0::detail
