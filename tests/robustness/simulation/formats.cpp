#include "formats.hpp"

#include "redlease/detail/base/number.hpp"

namespace redlease::sim {
namespace {

using detail::take_word;
using namespace std::chrono_literals;

constexpr std::int64_t fences_per_second = 1 << 20;

// A fence may be followed by a slash and a slot, which no check needs.
std::int64_t take_number(std::string_view& text) {
  const std::string_view word = take_word(text);
  return detail::number_in<std::int64_t>(word.substr(0, word.find('/'))).value_or(0);
}

FencingToken take_fence(std::string_view& text) { return static_cast<FencingToken>(take_number(text)); }

void skip_words(std::string_view& text, int count) {
  for (int skipped = 0; skipped < count; ++skipped) take_word(text);
}

std::string_view without_version(std::string_view text) {
  take_word(text);
  return text;
}

}  // namespace

std::string_view name_of(std::string_view key) { return key.substr(0, key.find(":{")); }

std::chrono::nanoseconds time_of(FencingToken fence) {
  const auto number = static_cast<std::int64_t>(fence);
  return number / fences_per_second * 1s + number % fences_per_second * 1us;
}

FencingToken fence_at(std::chrono::nanoseconds wall_time) {
  return static_cast<FencingToken>(wall_time / 1s * fences_per_second + wall_time % 1s / 1us);
}

std::vector<StoredHolder> holders_in(const Entry& lease) {
  if (lease.type == Entry::Type::string) return {{lease.text, lease.expires_at}};
  std::vector<StoredHolder> holders;
  for (const auto& [field, value] : lease.fields) {
    const bool is_token = field.find('+') != field.npos;
    if (!is_token) continue;
    std::string_view share = value;
    const std::int64_t expires_at = take_number(share);
    holders.push_back({field, expires_at, take_fence(share)});
  }
  return holders;
}

StoredGrant grant_in(const Entry& meta) {
  std::string_view text = without_version(meta.text);
  const FencingToken fence = take_fence(text);
  return {fence, take_word(text)};
}

StoredWaiter waiter_in(std::string_view queue_member) {
  std::string_view text = without_version(queue_member);
  StoredWaiter waiter{};
  waiter.token = take_word(text);
  skip_words(text, 1);  // the ttl
  waiter.lifetime_ms = take_number(text);
  skip_words(text, 1);  // the floor of its fence
  waiter.channel = take_word(text);
  if (waiter.channel == "-") waiter.channel = {};
  return waiter;
}

StoredRecord record_in(const Entry& once) {
  constexpr std::string_view cancelled_tag = "cancelled=";
  std::string_view text = without_version(once.text);
  StoredRecord record{};
  if (text.starts_with(cancelled_tag)) {
    text.remove_prefix(cancelled_tag.size());
    record.cancelled = take_fence(text);
  }
  if (text.empty()) return record;
  record.token = take_word(text);
  skip_words(text, 3);  // the period, its start and the attempt
  record.fence = take_fence(text);
  skip_words(text, 1);  // when the run started
  record.has_result = take_word(text) != "-";
  return record;
}

std::optional<FencingToken> fence_of_value(const Entry& entry) {
  const auto field = entry.fields.find("fence");
  if (field == entry.fields.end()) return std::nullopt;
  std::string_view text = field->second;
  return take_fence(text);
}

std::optional<NumberedValue> numbered_value_in(const Entry& entry) {
  const auto field = entry.fields.find("value");
  if (field == entry.fields.end()) return std::nullopt;
  std::string_view text = field->second;
  const std::string_view token = take_word(text);
  return NumberedValue{token, take_number(text)};
}

}  // namespace redlease::sim
