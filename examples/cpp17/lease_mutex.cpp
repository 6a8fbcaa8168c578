// This is the only file of the program that includes redlease, and so the only one that needs C++23.
#include "lease_mutex.hpp"

#include <algorithm>
#include <cstdlib>
#include <mutex>
#include <optional>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <utility>

namespace {

const redlease::Client& shared_client() {
  static const char* const url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  static const redlease::Client client{url};
  return client;
}

}  // namespace

struct LeaseMutex::State {
  redlease::Target<redlease::MultiLeaseGuard> names;
  std::chrono::milliseconds ttl;
  redlease::Client redis{shared_client()};
  // Without this mutex, a second thread could lock after a loss, and the first would take the new lease for its own.
  std::timed_mutex local{};
  std::optional<redlease::MultiLeaseGuard> lease{};
};

LeaseMutex::LeaseMutex(const std::string& name, std::chrono::milliseconds ttl) : LeaseMutex(std::vector{name}, ttl) {}
LeaseMutex::LeaseMutex(const std::vector<std::string>& names, std::chrono::milliseconds ttl)
    : state_(new State{redlease::multi_lease(names), ttl}) {}
LeaseMutex::~LeaseMutex() = default;

void LeaseMutex::lock() {
  std::unique_lock local{state_->local};
  state_->lease = state_->redis.acquire(state_->names, {.ttl = state_->ttl, .wait = redlease::forever});
  local.release();  // The local mutex stays locked until unlock().
}

bool LeaseMutex::try_lock_for(std::chrono::duration<double, std::milli> wait) {
  // The deadline would overflow for a wait such as milliseconds::max().
  wait = std::clamp<decltype(wait)>(wait, std::chrono::years(0), std::chrono::years(100));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::ceil<std::chrono::milliseconds>(wait);
  std::unique_lock local{state_->local, deadline};
  if (!local) return false;
  const auto remaining = deadline - std::chrono::steady_clock::now();
  auto result = state_->redis.try_acquire(state_->names, {.ttl = state_->ttl, .wait = remaining});
  if (result.busy()) return false;
  state_->lease = std::move(*result);  // throws if the acquire has failed
  local.release();
  return true;
}

void LeaseMutex::unlock() noexcept {
  state_->lease.reset();
  state_->local.unlock();
}

void LeaseMutex::ensure_held() const { state_->lease.value().ensure_held(); }

std::vector<std::optional<std::string>> LeaseMutex::read(const Commands& commands) const {
  std::vector<std::optional<std::string>> texts;
  for (const redlease::CommandReply& reply : state_->redis.read(state_->lease.value(), commands).value())
    texts.push_back(reply.is_nil() ? std::nullopt : std::optional(reply.text()));
  return texts;
}

void LeaseMutex::write(const Commands& commands) const { state_->redis.write(state_->lease.value(), commands).value(); }

std::uint64_t LeaseMutex::fencing_token(const std::string& name) const {
  return redlease::to_integer(state_->lease.value().fencing_token(name));
}
