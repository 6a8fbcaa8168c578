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

Error no_fence_left(std::string_view key, std::string_view server) {
  return {Errc::server_error,
          fmt::format("the fence of {} in {} cannot grow beyond 2^53 - 2; nothing was granted. Choose another name",
                      in_quotes(key), server)};
}

// Converts a time on the table's clock to microseconds, the unit in which a real server reports its time.
std::int64_t micros(Deadline at) noexcept {
  return std::chrono::floor<std::chrono::microseconds>(at.time_since_epoch()).count();
}

class MemoryMailbox final : public Mailbox {
 public:
  using State = MemoryWaiter::State;

  MemoryMailbox(MemoryTable& table, Waiter& waiter) : self{waiter.request, waiter.wakeup}, table_(table) {}

  ~MemoryMailbox() override {
    const MutexLock lock(table_.mutex);
    if (self.state == State::queued) table_.leave(*table_.find(self.request.key), self, table_.clock.now());
    if (self.state == State::granted) table_.release(self.request.key, self.request.token, table_.clock.now());
  }

  std::optional<Notification> take() override {
    const MutexLock lock(table_.mutex);
    const Deadline now = table_.clock.now();
    Entry* const entry = table_.find(self.request.key);
    // No timer runs when a lease expires, so the waiter itself checks whether its turn has come.
    if (entry != nullptr) table_.serve(*entry, now);
    if (self.state == State::granted) {
      self.state = State::idle;
      const MemoryHolder* const holder = entry != nullptr ? entry->holder_of(self.request.token, now) : nullptr;
      if (holder != nullptr) {
        return Notification{.kind = Notification::Kind::grant,
                            .fence = holder->fence,
                            .server_time = micros(holder->since),
                            .slot = holder->slot.value_or(0)};
      }
      // The grant has already expired or was ended by break_lease(). The waiter must ask again, and gets its old
      // position back.
      self.hinted = true;
    }
    if (self.hinted || self.state == State::refused) return Notification{Notification::Kind::hint};
    return std::nullopt;
  }

  MemoryWaiter self;

 private:
  MemoryTable& table_;
};

}  // namespace

Error MemoryBackend::wrong_type(std::string_view key, Expected expected) const {
  const std::string_view found =
      expected == Expected::lease ? "a fenced value, not a lease" : "a lease, not a fenced value";
  return {Errc::not_a_lease, fmt::format("the key {} in {} holds {}; nothing was changed. Choose another name",
                                         in_quotes(key), server(), found)};
}

bool MemoryBackend::attach(Waiter& waiter) {
  waiter.mailbox = std::make_unique<MemoryMailbox>(table_, waiter);
  return true;
}

Task<WaitReply> MemoryBackend::acquire(Waiter& waiter, QueueMode how, Millis, const Cancellation& cancellation) {
  if (loop().expired(cancellation)) co_return WaitReply{not_sent(server(), cancellation.stop.stop_requested())};
  if (!waiter.mailbox) attach(waiter);
  co_return enqueue(waiter, how);
}

WaitReply MemoryBackend::enqueue(Waiter& waiter, QueueMode how) {
  using State = MemoryWaiter::State;
  MemoryWaiter& self = static_cast<MemoryMailbox&>(*waiter.mailbox).self;
  const AcquireRequest& request = self.request;
  const Deadline sent = table_.clock.now();
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();  // read again, since waiting for the mutex may have taken long
  Entry& entry = table_.at(request.key, now);
  self.hinted = false;
  if (entry.value_fence) return {wrong_type(request.key, Expected::lease)};

  // As on a server, only the first request for a lease without a fence can leave no trace. A later one gets an ordinary
  // grant, whose fence the caller is not shown.
  if (!request.fenced && self.arrival == 0) {
    table_.serve(entry, now);
    if (entry.holders.empty()) MemoryTable::take_without_fence(entry, request, now);
  }

  const bool has_joined = self.state == State::queued || self.state == State::refused;
  // A waiter whose grant ended before the waiter noticed it gets its old position in the queue back, which may be the
  // first. So the waiter must join before serve() grants the lease to the head of the queue.
  if (!has_joined && !entry.held_by(request.token, now)) table_.join(entry, self, now);
  table_.serve(entry, now);
  if (self.state == State::refused) return {no_fence_left(request.key, server())};
  if (MemoryHolder* const holder = entry.holder_of(request.token, now)) {
    self.state = State::idle;
    entry.holders.extend(*holder, now, request.ttl);
    return {holder->granted(sent)};
  }

  Busy busy = entry.busy_for(request.token, now);
  const bool may_be_rival = busy.kind == Share::Kind::exclusive && !busy.released;
  waiter.holder_age = may_be_rival ? now - entry.holders.strictest().since : LeaseClock::duration::max();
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
  entry->holders.extend(holder, now, request.ttl);
  if (request.adopt && !holder.has_fence()) {
    const bool has_fence = table_.add_fence(*entry, holder, now);
    if (!has_fence) co_return Renewal{.error = no_fence_left(request.key, server())};
  }
  co_return Renewal{.outcome = RenewOutcome::renewed,
                    .fence = request.adopt ? std::optional(holder.fence) : std::nullopt,
                    .counted_from = sent};
}

std::optional<LossCause> MemoryBackend::loss_in_process(std::string_view key, std::string_view token) const {
  const MutexLock lock(table_.mutex);
  return MemoryTable::loss(table_.find(key), token, table_.clock.now());
}

Task<Released> MemoryBackend::release(const ReleaseRequest& request, const Cancellation&) {
  const MutexLock lock(table_.mutex);
  co_return table_.release(request.key, request.token, table_.clock.now(), request.min_hold.value_or(Millis(0)));
}

Task<Result<LeaseInfo>> MemoryBackend::inspect(std::string_view key, InspectScope, const Cancellation&) {
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  const Entry* const entry = table_.find(key);
  LeaseInfo info;
  if (entry == nullptr || entry->expired(now, retention_)) co_return std::move(info);
  if (entry->value_fence) co_return wrong_type(key, Expected::lease);
  info.fence = FencingToken{entry->fence};
  info.waiters = entry->queue.size();
  for (const MemoryWaiter* waiter : std::span(entry->queue).first(std::min(entry->queue.size(), shown_waiters))) {
    const AcquireRequest& request = waiter->request;
    info.waiting.push_back({std::string(request.holder), std::string(request.label),
                            std::chrono::floor<Millis>(now - waiter->since), share_of(request.token)});
  }
  for (const MemoryHolder* const holder : entry->holders.oldest_first()) {
    const MemoryHolder& each = *holder;
    if (now >= each.expires) continue;
    info.holders.push_back({each.holder, each.label, each.share, each.slot, each.fence, each.remaining(now)});
    if (each.has_fence()) info.holders.back().held_for = std::chrono::floor<Millis>(now - each.since);
    info.released = each.released;
  }
  summarize_holders(info);
  if (!info.held && !entry->last_holder.empty()) {
    const Millis acquired_ago = std::chrono::floor<Millis>(now - entry->last_granted);
    info.last_holder = LeaseInfo::LastHolder{entry->last_holder, entry->last_label, acquired_ago};
  }
  co_return std::move(info);
}

// The BreakMode matters only for another library's locks, and the table never contains any.
Task<Result<bool>> MemoryBackend::break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                              const Cancellation&) {
  const MutexLock lock(table_.mutex);
  Entry* const entry = table_.find(key);
  if (entry != nullptr && entry->value_fence) co_return wrong_type(key, Expected::lease);
  if (only == FencingToken{0}) co_return Result<bool>(false);  // that is no fence, so it names no holder
  co_return Result<bool>(entry != nullptr && table_.free(*entry, only, table_.clock.now()));
}

Task<Result<Unit>> MemoryBackend::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                             const Cancellation&) {
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  Entry& entry = table_.at(key, now);
  table_.serve(entry, now);
  if (entry.held(now)) co_return wrong_type(key, Expected::fenced_value);
  if (entry.value_fence && fence < *entry.value_fence)
    co_return named("fenced_set", key, stale_fence(server(), *entry.value_fence));
  entry.value = value;
  entry.value_fence = fence;
  co_return Unit{};
}

Task<Result<std::optional<std::string>>> MemoryBackend::fenced_get(std::string_view key,
                                                                   std::optional<FencingToken> fence,
                                                                   const Cancellation&) {
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  Entry& entry = table_.at(key, now);
  if (fence) table_.serve(entry, now);
  if (entry.held(now)) co_return wrong_type(key, Expected::fenced_value);
  if (fence) {
    if (entry.value_fence > fence) co_return named("fenced_get", key, stale_fence(server(), *entry.value_fence));
    entry.value_fence = fence;
  }
  co_return entry.value;
}

Task<Result<RecordReply>> MemoryBackend::swap_record(const RecordRequest& request, const Cancellation& cancellation) {
  if (cancellation.stop.stop_requested()) co_return not_sent(server(), /*stopped=*/true);
  const MutexLock lock(table_.mutex);
  const Deadline now = table_.clock.now();
  Entry& entry = table_.at(request.key, now);
  if (now >= entry.record_expires) entry.record.clear();
  if (entry.record == request.expected && (request.token.empty() || entry.held_by(request.token, now))) {
    entry.record = request.desired;
    entry.record_expires = entry.record.empty() ? now : deadline_after(now, request.retention);
  }
  if (request.expected == request.desired && !entry.record.empty())
    entry.record_expires = std::max(entry.record_expires, deadline_after(now, request.retention));
  const ServerTime time = &table_.clock == &Clock::real()
                              ? std::chrono::floor<Millis>(std::chrono::system_clock::now())
                              : ServerTime(std::chrono::floor<Millis>(now.time_since_epoch()));
  std::string_view words = entry.record;
  // The first word of the job's record is a version, which we skip. The second word is the owner token.
  take_word(words);
  RecordReply reply{entry.record, entry.held_by(take_word(words), now), time};
  co_return std::move(reply);
}

}  // namespace redlease::inline v0::detail
