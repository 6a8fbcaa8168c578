#include "redlease/detail/backend/redis/guarded_scripts.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/replies.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

// The keys and arguments of one call of a script.
class ScriptWords {
 public:
  // Besides its commands, a request has at most eight words, and seven more for each lease. An acquire that is sent
  // with it adds at most 16 arguments.
  explicit ScriptWords(const GuardedRequest& request) {
    const std::size_t more = 8 + 7 * request.leases.size();
    owned_.reserve(more);
    keys.reserve(more + request.keys.size());
    arguments.reserve(more + 16 + request.words.size());
  }

  // Appends all that src/lua/lib/guarded.lua describes.
  void add(const GuardedRequest& request) {
    add_number(std::ssize(request.leases));
    add_number(static_cast<std::int64_t>(request.watched_count));
    arguments.emplace_back(request.is_bulk ? "bulk" : "");
    for (const GuardedLease& lease : request.leases) {
      keys.push_back(lease.key);
      add_helper_key(lease.key, meta_suffix);
      arguments.push_back(lease.token);
      add_number(lease.fence);
    }
    keys.append_range(request.keys);
    arguments.append_range(request.words);
  }

  void add_helper_key(std::string_view key, std::string_view suffix) { keys.push_back(own(helper_name(key, suffix))); }
  void add_number(auto number) { add_copy(Decimal(number)); }
  void add_copy(std::string_view argument) { arguments.push_back(own(std::string(argument))); }

  std::vector<std::string_view> keys, arguments;

 private:
  std::string_view own(std::string word) {
    REDLEASE_ASSERT(owned_.size() < owned_.capacity());
    return owned_.emplace_back(std::move(word));
  }

  std::vector<std::string> owned_;  // it never grows, so the words never move
};

// Appends what src/lua/lib/release_after_write.lua describes. The names of a guard all have the same min_hold.
void add_releases(ScriptWords& words, std::span<const ReleaseRequest* const> releases, Millis retention) {
  if (releases.empty()) {
    words.arguments.emplace_back("keep");
    return;
  }
  for (const ReleaseRequest* const release : releases) {
    words.add_helper_key(release->key, queue_suffix);
    words.add_helper_key(release->key, seen_suffix);
    words.add_copy(MetaExpiryText(*release, retention));
    words.arguments.push_back(word_for_hold(*release));
  }
  if (const std::optional<Millis> min_hold = releases.front()->min_hold) {
    words.add_number(*min_hold);
  } else {
    words.arguments.emplace_back("none");
  }
  words.add_number(retention);
}

std::span<Reply> elements_in(Reply& reply) noexcept {
  return {reply.items.data(), reply.kind == Reply::Kind::array ? reply.elements : 0};
}

Replies take_replies(std::span<Reply> elements);

CommandReply take_reply(Reply& reply) {
  switch (reply.kind) {
    case Reply::Kind::integer: return reply.integer;
    case Reply::Kind::text:
    case Reply::Kind::status: return std::move(reply.text);
    case Reply::Kind::error: return CommandReply::from_error(std::move(reply.text));
    case Reply::Kind::array: return CommandReply::from_array(take_replies(elements_in(reply)));
    case Reply::Kind::nil: break;
  }
  return {};
}

Replies take_replies(std::span<Reply> elements) {
  Replies replies;
  replies.reserve(elements.size());
  for (Reply& element : elements) replies.push_back(take_reply(element));
  return replies;
}

// An outcome begins with its word and its note.
constexpr std::size_t word_at = 0, note_at = 1, values_at = 2;

// The result is `no_answer` if the elements do not have the form of an outcome.
GuardedReply take_outcome(std::span<Reply> elements, std::size_t command_count) {
  using enum GuardedReply::Outcome;
  struct Form {
    std::string_view word;
    GuardedReply::Outcome outcome;
    bool has_text{false}, has_number{false};  // its values, in this order
  };
  static constexpr Form forms[]{{"done", done},
                                {"large", large},
                                {"too_large", too_large},
                                {"started", started},
                                {"failed", failed, true, true},
                                {"refused", refused, true, false},
                                {"gone", gone, false, true},
                                {"taken", taken, false, true},
                                {"expired", expired, false, true},
                                {"too_old", too_old, false, true}};
  if (elements.size() < values_at) return {};
  const Form* const form = std::ranges::find(forms, elements[word_at].text, &Form::word);
  if (form == std::ranges::end(forms)) return {};
  const std::span<Reply> values = elements.subspan(values_at);
  if (form->outcome == done) {
    if (values.size() != command_count) return {};
    return {.outcome = done, .replies = take_replies(values), .text = elements[note_at].text};
  }
  if (values.size() != std::size_t{form->has_text} + std::size_t{form->has_number}) return {};
  return {.outcome = form->outcome,
          .text = form->has_text ? error_for_messages(values.front().text) : "",
          .number = form->has_number ? values.back().integer : 0};
}

std::string quoted_keys(std::span<const std::string_view> keys) {
  constexpr std::size_t max_listed = 5;
  std::string list;
  for (const std::string_view key : keys.first(std::min(keys.size(), max_listed)))
    list += (list.empty() ? "" : ", ") + in_quotes(key.substr(0, LeaseKey::max_size));
  if (keys.size() > max_listed) list += fmt::format(" and {} more", keys.size() - max_listed);
  return list;
}

// The usual advice on these two errors is about the name of a lease, but here the commands' keys are the likely cause.
void explain_refused_keys(Response& response, const GuardedRequest& request) {
  const Reply& reply = response.reply;
  if (!reply.is_error() || request.keys.empty()) return;
  std::string advice;
  if (reply.first_word() == "CROSSSLOT") {
    advice = fmt::format(
        "The server divides its keys into slots, and a script can use only one. Give the leases and the commands' keys "
        "({}) the same hash tag, as in \"lock:{{account:42}}\" and \"log:{{account:42}}\"",
        quoted_keys(request.keys));
  } else if (reply.first_word() == "NOPERM" && reply.text.contains(" to access ")) {
    advice = fmt::format("The user's key patterns must allow reading and writing the commands' keys ({}), and {}",
                         quoted_keys(request.keys), in_quotes(request.own_key));
  } else {
    return;
  }
  response.error.detail =
      fmt::format("{} answered {}; nothing was executed. {}", response.server, quotable(reply.text), advice);
}

}  // namespace

void encode_guarded(Encoder& out, const GuardedRequest& request, Millis retention) {
  // After NOSCRIPT, large commands would have to travel a second time.
  if (request.is_bulk) out.must_run = true;
  ScriptWords words(request);
  words.add(request);
  if (GuardedWrite* const write = request.write) {
    // If the server's time is not known yet, the deadline is 0. The server then refuses the write, and its reply has
    // the time for the next attempt.
    if (!write->deadline) write->deadline = Millis(out.not_after(write->give_up_at).value_or(0) / 1'000);
    add_releases(words, write->releases, retention);
    words.add_number(*write->deadline);
  }
  words.keys.push_back(request.own_key);
  out.script(request.write != nullptr ? Scripts::data_write : Scripts::data_read, words.keys, words.arguments);
}

void encode_acquire_with_read(Encoder& out, std::span<const std::string_view> keys,
                              std::span<const std::string_view> arguments, const GuardedRequest& read) {
  ScriptWords words(read);
  words.keys.append_range(keys);
  words.arguments.append_range(arguments);
  words.add(read);
  words.add_number(std::ssize(keys));
  out.script(Scripts::data_acquire, words.keys, words.arguments);
}

void encode_read_after_set(Encoder& out, const AcquireRequest& acquire) {
  GuardedRequest read = acquire.read->request;
  std::vector<GuardedLease> leases{{acquire.key, acquire.token}};
  leases.append_range(read.leases);
  read.leases = leases;
  encode_guarded(out, read, /*retention=*/{});
}

GuardedReply decode_guarded(Response& response, const GuardedRequest& request) {
  GuardedReply answer = take_outcome(elements_in(response.reply), request.command_count);
  if (answer.outcome == GuardedReply::Outcome::no_answer) {
    reject_reply(response);
    explain_refused_keys(response, request);
    return {.error = std::move(response.error), .is_in_doubt = response.delivery == Delivery::in_doubt};
  }
  answer.is_in_doubt = response.resent;
  if (request.write == nullptr) return answer;

  std::string_view releases = response.reply.items[note_at].text;
  while (!releases.empty()) answer.released.push_back(released_by_word(take_word(releases)));
  if (answer.released.size() != request.leases.size()) answer.released.clear();
  return answer;
}

GuardedReply take_read_of_acquire(Response& response, const GuardedRequest& read) {
  constexpr std::size_t values_of_grant = 2;
  const std::span<Reply> elements = elements_in(response.reply);
  if (elements.size() < values_at + values_of_grant) return {};
  const std::span<Reply> of_read = elements.first(elements.size() - values_of_grant);
  if (of_read[word_at].text != "done" && of_read[word_at].text != "large") return {};
  GuardedReply answer = take_outcome(of_read, read.command_count);
  if (answer.outcome == GuardedReply::Outcome::no_answer) return {};

  elements[word_at].text = "granted";
  std::ranges::move(elements.last(values_of_grant), elements.begin() + 1);
  response.reply.elements = 1 + values_of_grant;
  return answer;
}

GuardedReply take_read_after_set(Response& response, const AcquireRequest& acquire) {
  using enum GuardedReply::Outcome;
  GuardedReply answer = take_outcome(elements_in(response.reply), acquire.read->request.command_count);
  if (answer.outcome == no_answer) return {};
  const bool lacks_token = (answer.outcome == gone || answer.outcome == taken) && answer.number == 1;
  response.reply = {};
  response.reply.kind = Reply::Kind::text;
  if (!lacks_token) response.reply.text = acquire.token;
  return answer;
}

}  // namespace redlease::inline v0::detail
