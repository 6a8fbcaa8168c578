#pragma once
// MemoryBackend serves the URL `memory:`. It keeps leases inside this process, by the same rules as a server. Each of a
// Client's two loops has one, which is used under that loop's lock. They share a MemoryTable, which has its own mutex.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/memory/memory_table.hpp"

namespace redlease::inline v0::detail {

// No operation of this backend waits, so none ends in doubt or times out once it has begun. A release hands the lease
// to the first waiter, and wakes only that waiter.
class MemoryBackend final : public Backend {
 public:
  // `retention` is ClientOptions::fence_retention: for how long after a lease has ended inspect() may show its fence.
  MemoryBackend(Loop& loop, std::shared_ptr<MemoryTable> table, Millis retention, std::string_view server)
      : Backend(loop, server), shared_table_(std::move(table)), table_(*shared_table_), retention_(retention) {}

  bool attach(Waiter&) override;
  Task<WaitReply> acquire(Waiter&, QueueMode, Millis lifetime, const Cancellation&) override;
  Task<Renewal> renew(const RenewRequest&, const Cancellation&) override;
  Task<Released> release(const ReleaseRequest&, const Cancellation&) override;
  Task<Result<LeaseInfo>> inspect(std::string_view key, InspectScope, const Cancellation&) override;
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                 const Cancellation&) override;
  Task<Result<Unit>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                const Cancellation&) override;
  Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, std::optional<FencingToken>,
                                                      const Cancellation&) override;
  Task<Result<Unit>> ping(const Cancellation&) override { co_return Unit{}; }
  Task<Result<RecordReply>> swap_record(const RecordRequest&, const Cancellation&) override;
  bool is_in_process() const noexcept override { return true; }
  std::optional<LossCause> loss_in_process(std::string_view key, std::string_view token) const override;

 private:
  // What a caller has expected to find at a key.
  enum class Expected : std::uint8_t { lease, fenced_value };

  WaitReply enqueue(Waiter&, QueueMode);
  Error wrong_type(std::string_view key, Expected) const;

  const std::shared_ptr<MemoryTable> shared_table_;
  MemoryTable& table_;
  const Millis retention_;
};

}  // namespace redlease::inline v0::detail
