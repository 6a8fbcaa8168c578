#pragma once
// A System with virtual time and scripted streams. Not thread-safe.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0 {
using namespace detail;
using namespace std::chrono_literals;

// The server's end of a stream.
struct FakePeer {
  static constexpr std::size_t unlimited = std::string::npos;

  std::error_code connect_error{};
  std::size_t room{unlimited};        // bytes that it still takes. With 0, connecting hangs too
  std::deque<std::string> replies{};  // one for each read
  bool hung_up{false};                // reads and writes fail where they would block
  std::string received{};
  bool closed{false};  // by the client
};

class FakeStream final : public Stream {
 public:
  FakeStream(FakePeer& peer, int descriptor) : peer_(peer), descriptor_(descriptor) {}
  ~FakeStream() override { peer_.closed = true; }

  int descriptor() const noexcept override { return descriptor_; }
  std::error_code connect_error() noexcept override { return peer_.connect_error; }
  void shutdown() const noexcept override { peer_.hung_up = true, peer_.room = 0; }

  Transfer send(std::string_view bytes) noexcept override {
    if (peer_.room == 0 && peer_.hung_up) return {Transfer::Status::failed, 0, make_error_code(std::errc::broken_pipe)};
    if (peer_.room == 0) return {Transfer::Status::would_block};
    bytes = bytes.substr(0, peer_.room);
    peer_.room -= bytes.size();
    peer_.received += bytes;
    return {Transfer::Status::ok, bytes.size()};
  }

  Transfer receive(std::span<char> buffer) noexcept override {
    if (peer_.replies.empty()) return {peer_.hung_up ? Transfer::Status::closed : Transfer::Status::would_block};
    const std::size_t size = peer_.replies.front().copy(buffer.data(), buffer.size());
    if (peer_.replies.front().erase(0, size).empty()) peer_.replies.pop_front();
    return {Transfer::Status::ok, size};
  }

 private:
  FakePeer& peer_;
  const int descriptor_;
};

class FakeSystem final : public System {
 public:
  Deadline now() noexcept override { return time; }
  std::uint32_t random_seed() noexcept override { return 1; }
  Task<Result<Resolved>> resolve(Loop&, const std::string&, std::uint16_t, const Cancellation&) override {
    co_return resolved;
  }

  std::unique_ptr<Stream> connect(const SocketAddress&, std::error_code&) override {
    const int descriptor = first_descriptor + static_cast<int>(peers.size());
    peers.push_back(upcoming.empty() ? FakePeer{} : upcoming.front());
    if (!upcoming.empty()) upcoming.pop_front();
    return std::make_unique<FakeStream>(peers.back(), descriptor);
  }

  void poll(std::span<pollfd> polled, LeaseClock::duration timeout) noexcept override {
    if (during_next_poll) std::exchange(during_next_poll, nullptr)();
    for (pollfd& each : polled) {
      if (each.fd < first_descriptor) continue;
      const FakePeer& peer = peers[static_cast<std::size_t>(each.fd - first_descriptor)];
      const int readable = peer.hung_up || !peer.replies.empty() ? POLLIN : 0;
      const int writable = peer.hung_up || peer.room > 0 ? POLLOUT : 0;
      each.revents = static_cast<short>(each.events & (readable | writable));
      if (each.revents != 0) timeout = 1us;
    }
    time += timeout;
  }

  Deadline time{1h};
  Resolved resolved{{SocketAddress{}}};
  std::deque<FakePeer> upcoming;  // for the next connections; later ones get the defaults
  std::deque<FakePeer> peers;     // one for each connection so far
  // This stands for another thread that uses the loop while the test's thread is polling.
  std::function<void()> during_next_poll;

 private:
  static constexpr int first_descriptor = 1 << 30;  // the loop's waker has a real one
};

// Its loop has no thread, so time passes and streams are polled only while the test runs it.
class SimulatedLoop : public testing::Test {
 protected:
  SimulatedLoop() { loop_.stop(); }

  Cancellation timeout(LeaseClock::duration time, std::stop_token stop = {}) const {
    return {system_.time + time, std::move(stop)};
  }

  void advance(LeaseClock::duration time = 1ms) {
    const auto sleep = [&]() -> Task<bool> {
      co_await loop_.sleep_until(system_.time + time);
      co_return true;
    };
    loop_.run(sleep);
  }

  template <class Action>
  auto locked(const Action& action) {
    const std::scoped_lock lock(loop_);
    return action();
  }

  FakeSystem system_;
  Loop loop_{"simulated", nullptr, system_};
};

}  // namespace redlease::inline v0
