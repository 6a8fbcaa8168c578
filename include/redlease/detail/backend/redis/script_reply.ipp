#include "redlease/detail/backend/redis/script_reply.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <optional>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

// Lines are numbered from 1. Returns an empty text if the script has no such line.
std::string_view line_of(std::string_view source, std::size_t number) noexcept {
  for (; number > 1; --number) {
    const std::size_t end = source.find('\n');
    if (end == std::string_view::npos) return {};
    source.remove_prefix(end + 1);
  }
  return source.substr(0, source.find('\n'));
}

// Many servers do not name the command that they refuse inside a script, but all name the line. Each line of our
// scripts has at most one redis.call, so the line identifies the call. This function returns the rest of that line,
// starting at the command's name, for example: "GET', meta_key) or ''".
std::string_view refused_call(const Response& response) noexcept {
  constexpr std::string_view opening = "redis.call('";
  const std::optional<ScriptRefusal> refusal = script_refusal_in(response.reply);
  if (!refusal || refusal->line == 0) return {};
  const std::string_view line = line_of(response.script_source, refusal->line);
  const std::size_t start = line.find(opening);
  if (start == std::string_view::npos) return {};
  return line.substr(start + opening.size());
}

// Names the helper key that a refused call is about, since the user knows only the name of the lease.
std::string helper_key_in(std::string_view call, std::string_view key) {
  constexpr std::pair<std::string_view, std::string_view> helpers[]{{"', meta_key", meta_suffix},
                                                                    {"', queue_key", queue_suffix},
                                                                    {"', seen_key", seen_suffix},
                                                                    {"', record_key", once_suffix}};
  for (const auto& [variable, suffix] : helpers) {
    if (!call.contains(variable)) continue;
    if (key.empty()) return fmt::format(" of the helper key that ends with \"{}\"", suffix);
    return " " + in_quotes(helper_name(key, suffix));
  }
  return {};
}

// Makes the error for a command that the server has refused inside a script. The scripts are written so that nothing
// has been granted, extended or released when a redis.call fails. The one exception is the ZREM that removes a queue
// entry, which can come after a release.
Error refused_in_script(const Response& response, std::string_view reason, std::string_view key) {
  const std::string_view command = refused_command(response);
  const std::string_view effect =
      command == "ZREM" ? "a place in the queue may be left" : "nothing was granted, changed or released";
  std::string detail =
      fmt::format("{} refused {}{} inside the script ({}); {}", response.server,
                  command.empty() ? "a command" : command, helper_key_in(refused_call(response), key), reason, effect);
  return advised({classify_refusal(reason), std::move(detail)}, reason);
}

}  // namespace

bool read_element(const Reply& element, std::int64_t& number) noexcept {
  number = element.integer;
  return element.kind == Reply::Kind::integer;
}

bool read_element(const Reply& element, std::string_view& text) noexcept {
  text = element.text;
  return element.kind == Reply::Kind::text;
}

bool read_element(const Reply& element, const Reply*& array) noexcept {
  array = &element;
  return element.kind == Reply::Kind::array;
}

std::string_view refused_command(const Response& response) noexcept {
  const std::string_view call = refused_call(response);
  return call.substr(0, call.find('\''));
}

std::string_view error_text_of(const Reply& reply) noexcept {
  if (!reply.is_error()) return {};
  if (const std::optional<ScriptRefusal> refusal = script_refusal_in(reply)) return refusal->reason;
  return quotable(reply.text);
}

void interpret_error(Response& response, std::string_view key) {
  if (!response.reply.is_error()) return;
  if (const std::optional<ScriptRefusal> refusal = script_refusal_in(response.reply)) {
    response.delivery = Delivery::not_executed;
    response.error = refused_in_script(response, refusal->reason, key);
    return;
  }
  const std::string_view text = quotable(response.reply.text);
  const ErrorReply meaning = classify(text);
  const bool may_have_run = meaning.proof == Proof::may_have_run;
  const std::string_view effect = may_have_run ? "the script may have run in part" : "nothing was executed";
  response.delivery = may_have_run ? Delivery::in_doubt : Delivery::not_executed;
  response.error = advised({meaning.code, fmt::format("{} answered {}; {}", response.server, text, effect)}, text);
}

void reject_reply(Response& response) {
  if (!response.has_reply()) return;
  response.delivery = Delivery::in_doubt;
  response.error = {Errc::bad_reply, fmt::format("{} returned an unexpected script result", response.server)};
}

Error failure_of(const Response& response) {
  if (response.delivery != Delivery::in_doubt) return response.error;
  const std::string_view consequence =
      response.was_received() ? "It may have been executed, or may still be"
                              : "The request was sent but no reply arrived: it may have been executed, or may still be";
  return {Errc::unknown_outcome, with_sentence(response.error.detail, consequence)};
}

}  // namespace redlease::inline v0::detail
