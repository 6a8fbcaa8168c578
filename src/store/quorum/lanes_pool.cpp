#include "lanes_pool.hpp"

#include <algorithm>
#include <new>
#include <string>
#include <system_error>

#include <fmt/format.h>
#include "../../base/nap.hpp"

namespace redlease::inline v0::detail {

Result<LanesPool::Lent> LanesPool::take(const Limits& limits, std::uint64_t preferred) {
  std::unique_ptr<Lanes> lanes;
  if (auto error = reserve(limits, preferred, lanes)) return *std::move(error);
  const bool fresh = lanes == nullptr;
  if (fresh) {
    try {
      lanes = std::make_unique<Lanes>(nodes_);
    } catch (const std::system_error& error) {
      give_back(nullptr, true);
      return Error{
          Errc::connect_failed,
          fmt::format("no descriptor to connect to {} with ({}); nothing was sent. Raise the limit of open files",
                      nodes_.name(), error.code().message())};
    } catch (...) {
      give_back(nullptr, true);
      throw;
    }
  }
  return Lent(*this, std::move(lanes), fresh);
}

std::optional<Error> LanesPool::reserve(const Limits& limits, std::uint64_t preferred, std::unique_ptr<Lanes>& idle) {
  const MutexLock lock(mutex_);
  for (Deadline now = LeaseClock::now(); lent_ == bound_; now = LeaseClock::now()) {
    if (limits.stop.stop_requested()) {
      return Error{Errc::cancelled,
                   fmt::format("a stop was requested while waiting for free connections to {}; nothing was sent",
                               nodes_.name())};
    }
    if (now >= limits.deadline) {
      return Error{Errc::too_many_connections,
                   fmt::format("all {} connections to each server of {} were in use until the limit, and "
                               "ClientOptions::max_connections allows no more; nothing was sent",
                               bound_, nodes_.name())};
    }
    returned_.wait_for(mutex_, limits.stop, slice(limits.deadline, now),
                       [&]() REDLEASE_REQUIRES(mutex_) { return lent_ < bound_; });
  }
  ++lent_;
  if (!idle_.empty()) {
    const auto found = preferred == 0 ? idle_.end() : std::ranges::find_if(idle_, [preferred](const auto& each) {
      return each->serial() == preferred;
    });
    if (found != idle_.end()) std::swap(*found, idle_.back());
    idle = std::move(idle_.back());
    idle_.pop_back();
  }
  return std::nullopt;
}

void LanesPool::give_back(std::unique_ptr<Lanes> lanes, bool counted) noexcept {
  {
    const MutexLock lock(mutex_);
    if (counted) --lent_;
    try {
      if (lanes && idle_.size() < bound_) idle_.push_back(std::move(lanes));
    } catch (const std::bad_alloc&) {
      // They are closed below, without the mutex.
    }
  }
  returned_.notify_one();
}

}  // namespace redlease::inline v0::detail
