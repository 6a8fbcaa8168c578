#pragma once
// Identifies the commands that if_held() builds for one Lease or guard, so that the server can recognize a repeat
// (src/lua/if_held.lua). Any thread may call next().
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// The numbers are consecutive for each lease, which lets the server store them as one range.
class CommandNumbers {
 public:
  struct Id {
    std::string_view writer;  // tells apart those who share an owner token, as after Client::adopt
    std::int64_t sequence;    // counts the writer's commands, from 1
    Millis built;             // the time since the Unix epoch, which never goes back for one writer
  };

  CommandNumbers() noexcept = default;
  CommandNumbers(CommandNumbers&& other) noexcept : writer_(other.writer_.exchange(nullptr)) {}
  ~CommandNumbers() { delete writer_.load(); }

  // Throws std::system_error if the kernel gives no randomness.
  Id next() const {
    Writer* writer = writer_.load();
    if (writer == nullptr) {
      auto made = std::make_unique<Writer>();
      if (writer_.compare_exchange_strong(writer, made.get())) writer = made.release();
    }
    const auto built = writer->began_since_epoch + (Clock::real().now() - writer->began);
    return {writer->id, ++writer->commands, std::chrono::floor<Millis>(built)};
  }

 private:
  // This is allocated on first use, since most leases never need it.
  struct Writer {
    const std::string id{OwnerToken::generate().str().substr(33)};  // the last 16 random digits
    const Deadline began{Clock::real().now()};
    const std::chrono::system_clock::duration began_since_epoch{std::chrono::system_clock::now().time_since_epoch()};
    std::atomic<std::int64_t> commands{0};
  };
  mutable std::atomic<Writer*> writer_{nullptr};
};

}  // namespace redlease::inline v0::detail
