#include "script_call.hpp"

#include <array>
#include <utility>

#include <fmt/format.h>
#include "../../base/helper_names.hpp"
#include "../../wire/decimal.hpp"
#include "../../wire/server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

// EVAL or EVALSHA, the script, how many keys, keys and arguments.
void append_script(std::string& frame, std::string_view verb, std::string_view script, const ScriptCall& call) {
  const Decimal keys(static_cast<std::int64_t>(call.keys));
  const std::array<std::string_view, 3> head{verb, script, keys};
  append_command(frame, head, call.words);
}

Error refused_within(const Reply& reply, std::string_view server) {
  const std::string& command = reply.items[1].text;
  const std::string& text = reply.items[2].text;
  const Errc code = classify_refusal(text);
  std::string detail = fmt::format(
      "{} refused {} {} inside the script ({}); {}", server, command, in_quotes(reply.items[3].text), text,
      command == "ZREM" ? "a place in the queue may be left" : "nothing was granted, changed or given back");
  return advised({code, std::move(detail)}, text);
}

}  // namespace

Error no_longer_primary(std::string_view server) {
  return {Errc::connection_closed, fmt::format("{} is a replica now; nothing was executed", server)};
}

void append_eval(std::string& frame, const ScriptCall& call) {
  append_script(frame, "EVAL", call.script.source(), call);
}

void append_evalsha(std::string& frame, const ScriptCall& call) {
  append_script(frame, "EVALSHA", call.script.sha(), call);
}

bool needs_eval(const Reply& reply) noexcept {
  return reply.is_error() && classify(reply.text).proof == Proof::needs_eval;
}

std::size_t ScriptExchange::append_next(std::string& frame) const {
  const bool ping = call_.ping && !again_;
  if (ping) append_command(frame, {"PING"});
  if (asking_) append_command(frame, {"ASKING"});  // counts for the next command only
  by_text_ ? append_eval(frame, call_) : append_evalsha(frame, call_);
  return 1 + (ping ? 1 : 0) + (asking_ ? 1 : 0);
}

bool ScriptExchange::saw_reply(const Reply& reply) noexcept {
  if (by_text_ || !needs_eval(reply)) return true;
  by_text_ = again_ = true;
  return false;
}

bool has_shape(const Reply& reply, std::string_view shape) noexcept {
  if (reply.kind != Reply::Kind::array || reply.elements != shape.size()) return false;
  for (std::size_t i = 0; i < shape.size(); ++i) {
    const Reply::Kind wanted = shape[i] == 'i'   ? Reply::Kind::integer
                               : shape[i] == 'a' ? Reply::Kind::array
                                                 : Reply::Kind::text;
    if (reply.items[i].kind != wanted) return false;
  }
  return true;
}

ScriptAnswer answer_of(Connection& connection, Deadline sent) {
  const Reply& reply = connection.reply();
  ScriptAnswer answer{.delivery = Delivery::answered, .replied = true, .sent = sent, .server = connection.server()};
  if (has_shape(reply, "ittt") && reply.items[0].integer == -2) {
    answer.delivery = Delivery::not_executed;
    const bool left = is_from_replica(reply.items[2].text) && connection.saw_replica();
    if (!left) answer.refused = reply.items[1].text;
    answer.error = left ? no_longer_primary(answer.server) : refused_within(reply, answer.server);
  } else if (!reply.is_error()) {
    answer.reply = &reply;
  } else if (connection.logged_out()) {
    answer.delivery = Delivery::not_executed;
    answer.error = connection.error();
  } else if (is_from_replica(reply.text) && connection.saw_replica()) {
    answer.delivery = Delivery::not_executed;
    answer.error = no_longer_primary(answer.server);
  } else {
    const std::string text(quotable(reply.text));
    if (connection.cluster() != nullptr) {
      if (const std::error_code redirection = connection.cluster()->redirection(text)) {
        answer.delivery = Delivery::not_executed;
        answer.error = {redirection, fmt::format("{} answered {}; nothing was executed", answer.server, text)};
        return answer;
      }
    }
    const ErrorReply meaning = classify(text);
    const bool executed = meaning.proof == Proof::may_have_run;
    answer.delivery = executed ? Delivery::in_doubt : Delivery::not_executed;
    answer.error =
        advised({meaning.code, fmt::format("{} answered {}{}", answer.server, text,
                                           executed ? "; the script may have run in part" : "; nothing was executed")},
                text);
  }
  return answer;
}

Error in_doubt(Error why, bool replied) {
  if (why.code == Errc::unknown_outcome) return why;
  why.code = Errc::unknown_outcome;
  why.detail +=
      replied ? ". It may have been executed" : ". The request left and no answer came: it may have been executed";
  return why;
}

Error failure_of(ScriptAnswer&& answer) {
  return answer.delivery == Delivery::in_doubt ? in_doubt(std::move(answer.error), answer.replied)
                                               : std::move(answer.error);
}

ScriptAnswer run(Connection& connection, const ScriptCall& call, const Limits& limits, const Clock& clock) {
  ScriptExchange exchange(call, connection.asking());
  for (;;) {
    std::string& frame = connection.frame();
    const std::size_t replies = exchange.append_next(frame);
    const Deadline sent = clock.now();
    const Delivery delivery = connection.call(frame, limits, replies);
    if (delivery != Delivery::answered) {
      return {.delivery = delivery, .error = connection.error(), .sent = sent, .server = connection.server()};
    }
    if (exchange.saw_reply(connection.reply())) return answer_of(connection, sent);
  }
}

void send_text(Connection& connection, const ScriptCall& call) {
  std::string& frame = connection.frame();
  if (connection.asking()) append_command(frame, {"ASKING"});
  append_eval(frame, call);
  (void)connection.send(frame, {deadline_in(Millis(5)), {}}, connection.asking() ? 2 : 1);
}

}  // namespace redlease::inline v0::detail
