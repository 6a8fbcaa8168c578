#include "redlease/detail/backend/memory/memory_backend.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t shown_waiters = 100;

// Microseconds on the table's clock, in the form of Redis' server time.
std::int64_t micros(Deadline at) noexcept {
  return std::chrono::floor<std::chrono::microseconds>(at.time_since_epoch()).count();
}

class MemoryMailbox final : public Mailbox {
 public:
  using Standing = MemoryWaiter::Standing;

  MemoryMailbox(MemoryTable& table, Waiter& waiter) : self{waiter.request, waiter.wakeup}, table_(table) {}

  ~MemoryMailbox() override {
    const MutexLock lock(table_.mutex);
    if (self.standing == Standing::queued) table_.leave(*table_.find(self.request.key), self, table_.clock.now());
    if (self.standing == Standing::granted) table_.release(self.request.key, self.request.token, table_.clock.now());
  }

  std::optional<Notification> take() override {
    const MutexLock lock(table_.mutex);
    const Deadline now = table_.clock.now();
    Entry* const entry = table_.find(self.request.key);
    if (entry != nullptr) table_.serve(*entry, now);  // there is no timer for the end of a lease
    if (self.standing == Standing::granted) {
      self.standing = Standing::apart;
      if (const MemoryHolder* holder = entry != nullptr ? entry->holder_of(self.request.token, now) : nullptr) {
        return Notification{.kind = Notification::Kind::grant,
                            .fence = holder->fence,
                            .server_time = micros(holder->since),
                            .slot = holder->slot.value_or(0)};
      }
      self.hinted = true;  // it has expired or was broken already. The next request gets the position back
    }
    if (self.hinted || self.standing == Standing::refused) return Notification{Notification::Kind::hint};
    return std::nullopt;
  }

  MemoryWaiter self;

 private:
  MemoryTable& table_;
};

}  // namespace

Error MemoryBackend::wrong_type(std::string_view key, bool wanted_lease) const {
  return {Errc::not_a_lease,
          fmt::format("the key {} in {} holds {}; nothing was changed. Choose another name", in_quotes(key), server(),
                      wanted_lease ? "a fenced value, not a lease" : "a lease, not a fenced value")};
}

bool MemoryBackend::attach(Waiter& waiter) {
  waiter.mailbox = std::make_unique<MemoryMailbox>(table_, waiter);
  return true;
}

Task<WaitReply> MemoryBackend::acquire(Waiter& waiter, QueueMode how, Millis, const Cancellation& cancellation) {
  if (loop().expired(cancellation)) co_return WaitReply{not_sent(server(), cancellation.stop.stop_requested())};
  if (!waiter.mailbox) attach(waiter);
  co_return enqueue(static_cast<MemoryMailbox&>(*waiter.mailbox).self, how);
}

WaitReply MemoryBackend::enqueue(MemoryWaiter& self, QueueMode how) {
  using Standing = MemoryWaiter::Standing;
  const AcquireRequest& request = self.request;
  const Deadline sent = table_.clock.now();
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();  // read again, since waiting for the mutex may have taken long
  Entry& entry = table_.at(request.key, now);
  self.hinted = false;
  if (entry.resource) return {wrong_type(request.key, true)};

  const bool settled = self.standing == Standing::queued || self.standing == Standing::refused;
  // A waiter that has missed its grant gets its old position back, maybe the first, so it joins before any is served.
  if (!settled && !entry.held_by(request.token, now)) table_.join(entry, self, now);
  table_.serve(entry, now);
  if (self.standing == Standing::refused) {
    return {
        Error{Errc::server_error,
              fmt::format("the fence of {} in {} cannot grow beyond 2^53 - 2; nothing was granted. Choose another name",
                          in_quotes(request.key), server())}};
  }
  if (MemoryHolder* const holder = entry.holder_of(request.token, now)) {
    self.standing = Standing::apart;
    holder->extend(now, request.ttl);
    return {holder->granted(sent)};
  }

  Busy busy = entry.busy_for(request.token, now);
  const QueuePosition position{.remaining = busy.remaining,
                               .ahead = MemoryTable::ahead_of(self, entry),
                               .sent = sent,
                               .server_time = micros(now)};
  if (how == QueueMode::queue || how == QueueMode::reserve) return {std::move(busy), position};
  table_.leave(entry, self, now);
  return {std::move(busy)};
}

Task<Renewal> MemoryBackend::renew(const RenewRequest& request, const Cancellation&) {
  const Deadline sent = table_.clock.now();
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  Entry* const entry = table_.find(request.key);
  if (const auto cause = MemoryTable::loss(entry, request.token, now)) co_return Renewal{RenewOutcome::lost, cause};
  MemoryHolder& holder = *entry->holder_of(request.token, now);
  holder.extend(now, request.ttl);
  co_return Renewal{.outcome = RenewOutcome::renewed,
                    .fence = request.adopt ? std::optional(holder.fence) : std::nullopt,
                    .counted_from = sent};
}

Task<Released> MemoryBackend::release(const ReleaseRequest& request, const Cancellation&) {
  const MutexLock lock(table_.mutex);
  co_return table_.release(request.key, request.token, table_.clock.now(), request.min_hold.value_or(Millis(0)));
}

Task<Result<LeaseInfo>> MemoryBackend::inspect(std::string_view key, const Cancellation&) {
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  const Entry* const entry = table_.find(key);
  LeaseInfo info;
  if (entry == nullptr || entry->expired(now, retention_)) co_return std::move(info);
  if (entry->resource) co_return wrong_type(key, true);
  info.fence = FencingToken{entry->fence};
  info.waiters = entry->queue.size();
  for (const MemoryWaiter* waiter : std::span(entry->queue).first(std::min(entry->queue.size(), shown_waiters))) {
    const AcquireRequest& request = waiter->request;
    info.waiting.push_back({std::string(request.holder), std::string(request.label),
                            std::chrono::floor<Millis>(now - waiter->since), share_of(request.token)});
  }
  for (const MemoryHolder& each : entry->holders) {
    if (now >= each.expires) continue;
    info.holders.push_back({each.holder, each.label, each.share, each.slot, each.fence, each.remaining(now),
                            std::chrono::floor<Millis>(now - each.since)});
    info.released = each.released;
  }
  summarize_holders(info);
  if (!info.held && !entry->last_holder.empty()) {
    const Millis acquired_ago = std::chrono::floor<Millis>(now - entry->last_granted);
    info.last_holder = LeaseInfo::LastHolder{entry->last_holder, entry->last_label, acquired_ago};
  }
  co_return std::move(info);
}

// Only this library writes to the table, so there is no foreign lock for which the mode would matter.
Task<Result<bool>> MemoryBackend::break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                              const Cancellation&) {
  const MutexLock lock(table_.mutex);
  Entry* const entry = table_.find(key);
  if (entry != nullptr && entry->resource) co_return wrong_type(key, true);
  co_return Result<bool>(entry != nullptr && table_.free(*entry, only, table_.clock.now()));
}

Task<Result<Fenced>> MemoryBackend::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                               const Cancellation&) {
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  Entry& entry = table_.at(key, now);
  table_.serve(entry, now);
  if (entry.held(now)) co_return wrong_type(key, false);
  if (entry.resource && fence < *entry.resource) co_return Fenced{false, *entry.resource};
  entry.value = value;
  entry.resource = fence;
  co_return Fenced{true, fence};
}

Task<Result<std::optional<std::string>>> MemoryBackend::fenced_get(std::string_view key, const Cancellation&) {
  const MutexLock lock(table_.mutex);
  const Entry* const entry = table_.find(key);
  if (entry != nullptr && entry->held(table_.clock.now())) co_return wrong_type(key, false);
  std::optional<std::string> value;
  if (entry != nullptr && entry->resource) value = entry->value;
  co_return std::move(value);
}

Task<Result<RecordReply>> MemoryBackend::swap_record(const RecordRequest& request, const Cancellation& cancellation) {
  if (cancellation.stop.stop_requested()) co_return not_sent(server(), true);
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  Entry& entry = table_.at(request.key, now);
  if (now >= entry.record_expires) entry.record.clear();
  if (entry.record == request.expected && (request.token.empty() || entry.held_by(request.token, now))) {
    entry.record = request.desired;
    entry.record_expires = deadline_after(now, request.retention);
  }
  const ServerTime time = &table_.clock == &Clock::real()
                              ? std::chrono::floor<Millis>(std::chrono::system_clock::now())
                              : ServerTime(std::chrono::floor<Millis>(now.time_since_epoch()));
  std::string_view words = entry.record;
  take_word(words);  // the version
  RecordReply reply{entry.record, entry.held_by(take_word(words), now), time};
  co_return std::move(reply);
}

}  // namespace redlease::inline v0::detail
