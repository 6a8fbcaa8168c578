#include "acquire_command.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>
#include "queue_entry.hpp"
#include "scripts.hpp"

namespace redlease::inline v0::detail {

namespace {

void read_place(AcquireAnswer& busy, const Reply& reply, Deadline sent) {
  const auto& items = reply.items;
  busy.server_time = to_number(items[3].text);
  busy.place = QueuePlace{.remaining = std::get<Busy>(busy.outcome).remaining,
                          .ahead = static_cast<std::size_t>(std::max(items[4].integer, 0LL)),
                          .foreign = items[2].text.empty(),
                          .heard = items[6].integer != 0,
                          .sent = sent,
                          .server_time = busy.server_time,
                          .must_poll = items[6].integer == -2};
  busy.arrival = to_number(items[5].text);
  busy.hearing_unknown = items[6].integer == -1;
}

bool is_acquire_answer(const Reply& reply) noexcept {
  if (reply.kind == Reply::Kind::text) return GrantText(reply.text).valid();
  using Form = std::pair<int, std::string_view>;
  static constexpr std::array forms{Form{0, "iit"}, Form{0, "iittiti"}, Form{-1, "it"}, Form{-3, "i"}};
  return std::ranges::any_of(
      forms, [&](const Form& form) { return has_shape(reply, form.second) && reply.items[0].integer == form.first; });
}

AcquireAnswer without_answer(ScriptAnswer&& answer, Deadline refused_after) {
  if (answer.delivery == Delivery::not_executed) {
    const bool no_queue = answer.refused == "ZADD" && answer.error.code != Errc::not_ready;  // and it will not pass
    return {.outcome = std::move(answer.error), .refused_after = refused_after, .no_queue = no_queue};
  }
  answer.error.detail += answer.replied ? ". The lease may be ours on the server: retry or withdraw"
                                        : ". The whole request left and no answer came, so the lease may be ours on "
                                          "the server: retry or withdraw";
  return {Doubtful{nullptr, {Errc::unknown_outcome, std::move(answer.error.detail)}}, refused_after};
}

}  // namespace

Busy busy_of(const Reply& reply) {
  Busy busy;
  if (reply.items[1].integer >= 0) busy.remaining = Millis(reply.items[1].integer);
  const HolderText holder(reply.items[2].text);
  busy.holder = holder.who;
  busy.given_back = holder.given_back;
  return busy;
}

Error no_higher_fence(std::string_view server) {
  return {Errc::server_error,
          fmt::format("{} has no fencing token above the last one (2^53 - 2); nothing was granted. Choose another name",
                      server)};
}

AcquireCommand::AcquireCommand(Millis retention, const NotAfter& not_after, const AcquireRequest& request,
                               const WaiterWords* waiter)
    : names_(request.key),
      retention_(retention.count()),
      ttl_(request.ttl.count()),
      floor_(request.floor ? static_cast<std::int64_t>(*request.floor) : 0),
      not_after_(not_after.server_time),
      who_(who_asks(request)),
      words_{request.key,
             names_.meta(),
             names_.queue(),
             names_.seen(),
             request.token,
             ttl_,
             not_after_,
             floor_,
             who_,
             retention_,
             waiter ? waiter->how : "",
             waiter ? waiter->queue_entry : "",
             waiter ? waiter->arrival : "",
             waiter ? waiter->lifetime : "",
             waiter ? waiter->inbox : ""},
      call_{Scripts::acquire, 4, std::span(words_).first(waiter ? 15 : 10)} {}

AcquireAnswer AcquireCommand::decode(ScriptAnswer&& answer, Deadline refused_after) {
  if (!understood(answer, is_acquire_answer)) return without_answer(std::move(answer), refused_after);
  const Reply& reply = *answer.reply;
  if (reply.kind == Reply::Kind::text) {
    const GrantText grant(reply.text);
    return {Granted{static_cast<FencingToken>(grant.fence), answer.sent}, refused_after, grant.server_time};
  }
  switch (reply.items[0].integer) {
    case 0: {
      AcquireAnswer busy{busy_of(reply), refused_after};
      if (reply.elements == 7) read_place(busy, reply, answer.sent);
      return busy;
    }
    case -1:
      return {.outcome = Error{Errc::timed_out,
                               fmt::format("the request reached {} too late and was refused; nothing was executed",
                                           answer.server)},
              .refused_after = refused_after,
              .server_time = to_number(reply.items[1].text),
              .again = true};
    default: return {no_higher_fence(answer.server), refused_after};
  }
}

}  // namespace redlease::inline v0::detail
