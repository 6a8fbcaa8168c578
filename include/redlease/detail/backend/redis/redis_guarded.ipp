// This file has the part of RedisBackend that sends guarded reads and writes, and deletes the records of writes.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/redis/guarded_scripts.hpp"
#include "redlease/detail/backend/redis/redis_backend.hpp"

namespace redlease::inline v0::detail {
namespace {

// Large values may be on their way for longer than their call may be repeated. This limit is only for a server that
// sends a few bytes now and then.
constexpr Millis max_bulk_transfer = std::chrono::minutes(10);

// `large` is confirmed only when its replies are fetched.
bool needs_confirmation(GuardedReply::Outcome outcome) noexcept {
  using enum GuardedReply::Outcome;
  return outcome == done || outcome == too_large || outcome == failed;
}

// One DEL takes only keys with the same hash tag, since even a single URL may lead to a server that has slots.
void encode_deletions(Encoder& out, std::span<const std::string> keys) {
  std::vector<std::pair<std::string_view, std::string_view>> by_tag;
  by_tag.reserve(keys.size());
  for (const std::string& key : keys) by_tag.emplace_back(hashed_part(key), key);
  std::ranges::sort(by_tag, {}, [](const auto& each) { return each.first; });
  std::vector<std::string_view> words;
  for (auto next = by_tag.begin(); next != by_tag.end();) {
    words.assign(1, "DEL");
    for (const std::string_view tag = next->first; next != by_tag.end() && next->first == tag; ++next)
      words.push_back(next->second);
    out.command(words);
  }
}

}  // namespace

Task<GuardedReply> RedisBackend::run_guarded(const GuardedRequest& request, const Cancellation& cancellation,
                                             Deadline give_up_at) {
  const auto encode = [&](Encoder& out) { encode_guarded(out, request, config_.retention); };
  const bool has_leases = !request.leases.empty();
  const Command command{.key = has_leases ? request.leases.front().key : request.own_key,
                        .encode = encode,
                        .priority = has_leases ? Link::Priority::release : Link::Priority::acquire,
                        .idempotent = true,
                        .expires = request.write != nullptr && !request.write->deadline,
                        .is_lease = has_leases,
                        .is_bulk = request.is_bulk,
                        .patient_until = request.is_bulk ? loop().cached_now() + max_bulk_transfer : give_up_at};
  const LeaseClock::duration timeout = time_left(cancellation.deadline, loop().cached_now());
  Execution execution;
  co_await execute(*router_, command, cancellation, execution);
  GuardedReply reply = decode_guarded(execution, request);
  if (!request.is_bulk) recycle_reply(execution);
  if (reply.outcome == GuardedReply::Outcome::too_old)
    execution.node->on_server_time(execution,
                                   std::clamp<std::int64_t>(reply.number, 0, largest_number / 1'000) * 1'000);
  if (std::ranges::any_of(reply.released, &Released::notify_failed)) report_unannounced_release(execution, command.key);

  // The record exists exactly where the write does, whichever attempt and connection have brought it there.
  if (config_.acks > 0 && request.write != nullptr && needs_confirmation(reply.outcome)) {
    AckedLease record{.key = request.own_key, .counted_from = router_->lease_time()};
    const Cancellation for_replicas{loop().cached_now() + timeout, cancellation.stop};
    std::optional<Error> error = co_await execution.node->acks.wait(record, for_replicas);
    if (error) reply.error = *std::move(error);
  }
  co_return std::move(reply);
}

// This uses only a connection that is open. Its request has no deadline, which would make that connection count as
// stalled. The reply is awaited all the same, since one that lay unread would later look like a slow round trip.
Task<void> RedisBackend::delete_records(std::span<const std::string> keys, Deadline wait_until) {
  Node* const node = router_->node_for(keys.front());
  Connection* const connection = node != nullptr ? node->commands.connection(/*for_idempotent_request=*/true) : nullptr;
  if (connection == nullptr) co_return;
  const auto encode = [keys](Encoder& out) { encode_deletions(out, keys); };
  Response response;
  Request request(loop(), encode, Deadline::max(), response);
  connection->send(request);
  co_await request.wait(wait_until);
}

}  // namespace redlease::inline v0::detail
