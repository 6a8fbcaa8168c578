#include "redlease/detail/resp/encoder.hpp"

#include <array>
#include <functional>

#include "redlease/detail/resp/decimal.hpp"

namespace redlease::inline v0::detail {

Confirmation::Confirmation(std::string_view command, std::string_view channel) noexcept
    : hash_(std::hash<std::string_view>{}(channel)) {
  constexpr unsigned lower_case_bit = 0x20;
  for (const char letter : command) hash_ = hash_ * 31 + (static_cast<unsigned char>(letter) | lower_case_bit);
}

// A confirmation consists of the command's name, the channel, and the number of subscriptions that the connection has.
bool Confirmation::matches(const Reply& reply) const noexcept {
  if (reply.kind != Reply::Kind::array || reply.elements != 3) return false;
  return Confirmation(reply.items[0].text, reply.items[1].text).hash_ == hash_;
}

void Encoder::command(std::span<const std::string_view> words) {
  append_command(output, words);
  if (replies == 0) first_command_end = output.size();
  ++replies;
}

void Encoder::change_subscription(std::string_view name, std::string_view channel) {
  command({name, channel});
  confirmation.emplace(name, channel);
}

void Encoder::script(const Script& which, std::size_t keys, std::initializer_list<std::string_view> words) {
  const std::span<const std::string_view> all(words);
  script(which, all.first(keys), all.subspan(keys));
}

void Encoder::script(const Script& which, std::span<const std::string_view> keys,
                     std::span<const std::string_view> arguments) {
  if (asking) command({"ASKING"});
  const Decimal count(static_cast<std::int64_t>(keys.size()));
  std::array<std::string_view, 3> head{"EVALSHA", which.sha(), count};
  std::uint32_t missing = connection.missing_scripts;
  if (must_run) missing |= ~connection.cached_scripts;
  if (connection.script_ids.empty()) connection.texts_since_idle = 0;
  if (distrusts_cache) missing |= ~connection.texts_since_idle;
  if (by_text || (missing & which.bit()) != 0) {
    head = {"EVAL", which.source(), count};
    texts |= which.bit();
  }
  const std::uint64_t id = connection.next_command + replies;
  const Decimal id_text(static_cast<std::int64_t>(id));
  const std::string_view last = id_text;
  append_command_parts(output, {head, keys, arguments, {&last, 1}});
  connection.script_ids.push_back(id);
  if (replies == 0) first_command_end = output.size();
  ++replies;
  scripts |= which.bit();
  script_source = which.source();
  connection.missing_scripts &= ~texts;
  connection.cached_scripts |= texts;
  connection.texts_since_idle |= texts;
}

std::optional<std::int64_t> Encoder::not_after(Deadline deadline) noexcept {
  constexpr Millis clock_tolerance{50};
  const Deadline end = deadline_after(deadline, clock_tolerance);
  refused_after = deadline_after(end, connection.clock.error(end));
  return connection.clock.upper_bound(end);
}

}  // namespace redlease::inline v0::detail
