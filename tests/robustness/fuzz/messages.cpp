// Fuzzes the texts that clients and scripts exchange through the server: grant messages, queue entries and the `meta`
// key. The first six lines of the input are an owner token, a key, a holder, a label, a channel ID and a number. The
// rest is treated as a text that an untrusted client has written.
#include <algorithm>
#include <string>

#include "framework/servers/grant_message.hpp"
#include "fuzz.hpp"
#include "redlease/detail/backend/redis/holders.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"

using namespace redlease;
using namespace redlease::detail;
using fuzz::check;

namespace {

// Turns a line into a word that redlease could have written, which is never empty and contains no space.
std::string word(std::string_view line) {
  std::string word(line.empty() ? "-" : line);
  std::ranges::replace(word, ' ', '_');
  return word;
}

void check_untrusted_text(const std::string& text, std::string_view token, std::string_view key) {
  check(!GrantMessage::read(text, key, token), "an untrusted text must not be accepted as a grant message", text);
  const auto grant = GrantMessage::read(grant_message(text, key, token), key, token);
  check(!grant || grant->fence <= FencingToken{std::uint64_t{1} << 53},
        "the fence in a grant message must not exceed 2^53", text);
  check(text.ends_with(QueueEntry::holder(text)) || text.ends_with(' '),
        "the holder read from a queue entry must be the end of that entry", text);
  check(!read_owner(token, text).granted_us || text.find(token) != text.npos,
        "a grant time must be read only from a meta value that contains the token", text);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const unsigned char* data, std::size_t size) {
  std::string_view lines = fuzz::text_of(data, size);
  const std::string token = word(fuzz::take_line(lines));
  const std::string key(fuzz::take_line(lines));
  // No host name is longer than this, and the library refuses a longer label.
  constexpr std::size_t longest = 256;
  const std::string holder = word(fuzz::take_line(lines).substr(0, longest));
  const std::string label(fuzz::take_line(lines).substr(0, longest));
  const std::string channel_id = word(fuzz::take_line(lines));
  const std::int64_t number = std::clamp<std::int64_t>(to_number(fuzz::take_line(lines)), 1, (1LL << 53) - 2);
  check_untrusted_text(std::string(lines), token, key);

  const std::string figure(std::string_view{Decimal(number)});
  const std::string message = grant_message(figure + " " + figure, key, token);
  const auto grant = GrantMessage::read(message, key, token);
  check(grant && grant->fence == static_cast<FencingToken>(number) && grant->server_time == number,
        "a valid grant message must be read back with its fence and time", message);
  check(!GrantMessage::read(message, key + "x", token), "a grant message for another key must be rejected", message);
  check(!GrantMessage::read(message, key, token + "x"), "a grant message for another token must be rejected", message);

  const AcquireRequest request{
      .key = key, .token = token, .ttl = Millis(number), .floor = FencingToken{7}, .holder = holder, .label = label};
  const std::string who = label.empty() ? holder : holder + " " + label;
  const std::string entry = QueueEntry::make(token, request, Millis(number), channel_id);
  check(QueueEntry::holder(entry) == who, "the holder and label in a queue entry must be read back unchanged", entry);
  const std::string meta = "v1 7 " + token + " " + figure + " " + std::string(RequesterText(request));
  check(read_owner(token, meta).holder_name == who, "the holder and label in a meta value must be read back unchanged",
        meta);
  return 0;
}
