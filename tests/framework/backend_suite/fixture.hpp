#pragma once
// The fixture for the tests in backend_suite.hpp. Its template parameter Env supplies the backend under test:
//
//   struct Env {
//     BlockingBackend& backend();
//     std::string key();       // returns a key that has not been used yet
//     void advance(Millis);    // lets time pass, by moving a fake clock or by sleeping
//     Deadline now();          // reads the clock that the backend uses for `counted_from`
//
//     // The remaining members are optional.
//     static constexpr bool refuses_fenced_get = true;  // if the backend does not support fenced_get
//     static constexpr bool never_waits = true;         // if only acquires check their deadline and stop token
//     static constexpr FencingToken floor{...};         // if the acquires should ask for a fence above this one
//     static bool takes(std::string_view key);          // if the backend refuses some keys; false for those
//   };
//
// The times have wide margins, so that the tests also pass with a real server on a busy machine. A lease that must
// still be held has a ttl of a minute or more, and for one that must have expired, the tests wait more than twice its
// ttl.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>

#include "framework/clients/blocking_backend.hpp"

namespace redlease {
using namespace testing_support;

// An Env for a backend that uses real servers in real time.
class RealTimeEnv {
 public:
  explicit RealTimeEnv(std::string_view url, const ClientOptions& options = {}) : backend_(url, options) {}
  BlockingBackend& backend() { return backend_; }
  std::string key() {
    static int keys = 0;
    return "key-" + std::to_string(++keys);
  }
  void advance(Millis by) { std::this_thread::sleep_for(by); }
  Deadline now() { return LeaseClock::now(); }

 private:
  BlockingBackend backend_;
};

template <class Env>
class BackendSuite : public ::testing::Test {
 protected:
  static constexpr Millis hour{3'600'000};
  static constexpr Millis minute{60'000};
  static constexpr Millis brief{50};
  static constexpr Millis past_brief{120};
  static constexpr std::string_view holder = "host:17";
  static constexpr bool refuses_fenced_get = requires { Env::refuses_fenced_get; };
  static constexpr bool never_waits = requires { Env::never_waits; };

  AcquireRequest request(std::string_view token, Millis ttl = hour) {
    AcquireRequest made{.key = key, .token = token, .ttl = ttl, .floor = {}, .holder = holder, .label = {}};
    if constexpr (requires { Env::floor; }) made.floor = Env::floor;
    return made;
  }
  Acquisition acquire(std::string_view token, Millis ttl = hour) { return backend.acquire(request(token, ttl), {}); }

  // Expects a grant and returns its fence. For any other outcome, it fails the test and returns 0.
  FencingToken granted(const Acquisition& acquisition) {
    const auto* grant = std::get_if<Granted>(&acquisition);
    const auto* error = std::get_if<Error>(&acquisition);
    EXPECT_NE(grant, nullptr) << "outcome " << acquisition.index() << (error ? ": " + error->detail : "");
    return grant ? grant->fence : FencingToken{};
  }
  FencingToken grant(std::string_view token, Millis ttl = hour) { return granted(acquire(token, ttl)); }

  std::optional<Busy> busy(std::string_view token) {
    auto acquisition = acquire(token);
    const auto* busy = std::get_if<Busy>(&acquisition);
    return busy ? std::optional(*busy) : std::nullopt;
  }

  static std::error_code refused(const Acquisition& acquisition) {
    const auto* error = std::get_if<Error>(&acquisition);
    return error ? error->code : std::error_code{};
  }
  template <class T>
  static std::error_code refused(const Result<T>& result) {
    return result.has_value() ? std::error_code{} : result.error().code;
  }

  Renewal renew(std::string_view token, Millis ttl = hour) { return backend.renew(key, token, ttl, {}); }
  Released release(std::string_view token) { return backend.release(key, token, {}); }
  LeaseInfo inspect() { return backend.inspect(key, {}).value(); }
  Millis remaining() { return inspect().remaining.value_or(Millis{-1}); }

  void expect_lost(const Renewal& renewal, LossCause cause) {
    EXPECT_EQ(to_string(renewal.outcome), "lost") << renewal.error.detail;
    EXPECT_EQ(renewal.cause, cause);
  }
  void expect_not_held(const Released& released, LossCause cause) {
    EXPECT_EQ(to_string(released.outcome), "not_held") << released.error.detail;
    EXPECT_EQ(released.cause, cause);
  }
  void expect_released(std::string_view token) {
    const auto released = release(token);
    EXPECT_EQ(to_string(released.outcome), "released") << released.error.detail;
    EXPECT_EQ(released.cause, std::nullopt);
  }

  bool writes(std::string_view value, std::uint64_t fence) {
    const Result<Unit> written = backend.fenced_set(key, value, FencingToken{fence}, {});
    EXPECT_TRUE(written.has_value() || written.error().code == Errc::lost) << written.error().detail;
    return written.has_value();
  }
  void expect_value(const std::optional<std::string>& value) {
    const auto read = backend.fenced_get(key, {});
    if (refuses_fenced_get) {
      EXPECT_EQ(refused(read), Errc::unsupported);
    } else {
      // EXPECT_EQ would print megabytes.
      EXPECT_TRUE(read.value() == value) << read.value().value_or("nothing").substr(0, 100);
    }
  }

  void expect_released_after(std::string_view token, Millis min_hold) {
    const auto released = backend.release_after(key, token, min_hold, {});
    EXPECT_EQ(to_string(released.outcome), "released") << released.error.detail;
    EXPECT_EQ(released.cause, std::nullopt);
  }

  Env env;
  BlockingBackend& backend{env.backend()};
  std::string key{env.key()};
};

TYPED_TEST_SUITE_P(BackendSuite);

}  // namespace redlease
