#pragma once
// This file writes and parses the texts that the client exchanges with the Lua scripts: a holder's name, an entry of
// the queue, a fence, and the message that wakes a waiter. docs/protocol.md specifies them. The code that encodes
// requests and decodes replies uses this file. Nothing here shares state between threads.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/base/sha1.hpp"
#include "redlease/detail/resp/decimal.hpp"
#include "redlease/options.hpp"

namespace redlease::inline v0::detail {

// Removes the space at the end of "host:pid label" if the label is empty.
inline std::string_view shown_holder(std::string_view who) noexcept {
  if (who.find(' ') + 1 == who.size() && !who.empty()) who.remove_suffix(1);
  return who;
}

// Returns the time between two readings of the server's clock, which are in microseconds. The result is 0 if that clock
// was set back in between.
inline Millis elapsed(std::int64_t since, std::int64_t now) noexcept {
  return std::max(Millis(0), std::chrono::duration_cast<Millis>(std::chrono::microseconds(now - since)));
}

// Builds the text "host:pid label", which the scripts store as the holder's name, without allocating memory.
class RequesterText {
 public:
  explicit RequesterText(const AcquireRequest& request) noexcept {
    size_ = request.holder.copy(text_.data(), max_holder_size);
    text_[size_++] = ' ';
    size_ += request.label.copy(text_.data() + size_, text_.size() - size_);
  }
  operator std::string_view() const noexcept { return {text_.data(), size_}; }

 private:
  static constexpr std::size_t max_holder_size = 300;  // a host name of at most 255 bytes, a colon and a pid
  std::array<char, max_holder_size + 1 + max_label_size> text_;
  std::size_t size_;
};

// A waiter's entry in the server's queue is the text "v1 token ttl lifetime floor channel_id host:pid label".
// `lifetime` is how long the entry lasts without another request, and `floor` is a number that the waiter's fence must
// exceed. `channel_id` says where to notify the waiter, and is "-" for a waiter that polls.
struct QueueEntry {
  static std::string make(std::string_view token, const AcquireRequest& request, Millis lifetime,
                          std::string_view channel_id) {
    const Decimal ttl(request.ttl.count());
    const Decimal lives(lifetime.count());
    const Decimal floor(request.floor ? static_cast<std::int64_t>(*request.floor) : 0);
    std::string entry = "v1 ";
    for (const std::string_view part :
         {token, std::string_view(ttl), std::string_view(lives), std::string_view(floor), channel_id, request.holder}) {
      entry.append(part).append(" ");
    }
    entry.append(request.label);
    return entry;
  }
  static std::string_view token(std::string_view entry) noexcept {
    take_word(entry);
    return take_word(entry);
  }
  // Returns the part of the entry that names the waiter: "host:pid label".
  static std::string_view holder(std::string_view entry) noexcept {
    for (int words = 0; words < 6; ++words) take_word(entry);
    return shown_holder(entry);
  }
};

// Parses a fence as the scripts write it: "FENCE", or "FENCE/SLOT" for a single permit of a semaphore, where SLOT is
// the permit's index. The fence is 0 if the text is anything else.
struct FenceText {
  // Reads the first word of the text, and removes it with the space behind it.
  explicit FenceText(std::string_view& text) noexcept {
    const std::int64_t number = take_digits(text).value_or(0);
    const bool has_slot = take_char(text, '/');
    const std::int64_t index = has_slot ? take_digits(text).value_or(-1) : 0;
    const bool is_whole_word = text.empty() || take_char(text, ' ');
    if (!is_whole_word) take_word(text);
    if (!is_whole_word || number > largest_number || !std::in_range<std::uint32_t>(index)) return;
    fence = static_cast<FencingToken>(number);
    if (has_slot) slot = static_cast<std::uint32_t>(index);
  }

  FencingToken fence{};
  std::optional<std::uint32_t> slot{};
};

// The message with which a script tells a waiter that it has the lease: "fence[/slot] time proof". The time of the
// grant is in microseconds on the server's clock.
//
// Other users of the server may listen and publish on the waiter's channel. So the message does not contain the owner
// token, and the waiter believes it only because of the proof: the SHA-1 of "fence[/slot] time key token".
struct GrantMessage {
  FencingToken fence{};
  std::int64_t server_time{0};
  std::uint32_t slot{0};

  // Parses a message. Returns nothing unless it proves that the lease `key` was granted to `token`.
  static std::optional<GrantMessage> read(std::string_view message, std::string_view key,
                                          std::string_view token) noexcept {
    const std::size_t last_space = message.rfind(' ');
    if (last_space == std::string_view::npos) return std::nullopt;
    std::string_view grant = message.substr(0, last_space);
    const auto proof = sha1_hex({grant, " ", key, " ", token});
    if (!std::ranges::equal(message.substr(last_space + 1), proof)) return std::nullopt;

    const FenceText granted(grant);
    if (granted.fence == FencingToken{}) return std::nullopt;
    return GrantMessage{granted.fence, to_number(grant), granted.slot.value_or(0)};
  }
};

}  // namespace redlease::inline v0::detail
