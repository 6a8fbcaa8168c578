// What each command makes of a reply. Whatever a server or a proxy says, an error never counts as a grant, a renewal or
// a release, and each failure says why.
#include <optional>
#include <variant>

#include "fuzz/fuzz.hpp"
#include "fuzz/server.hpp"
#include "store/quorum/fenced_call.hpp"
#include "store/redis/acquire_command.hpp"
#include "store/redis/fenced_set_command.hpp"
#include "store/redis/inspect_command.hpp"
#include "store/redis/release_command.hpp"
#include "store/redis/renew_command.hpp"
#include "store/redis/replica_acks.hpp"

using namespace redlease;
using namespace redlease::detail;
using fuzz::check;

namespace {

constexpr std::string_view key = "job", token = "0123456789abcdef.1";

void check_failure(const Error& error) { check(error.code && !error.detail.empty(), "a failure says why"); }

template <class T>
void check_result(const Result<T>& result, bool error_reply) {
  check(!error_reply || !result.has_value(), "an error is no answer");
  if (!result.has_value()) check_failure(result.error());
}

void check_renewal(const Renewal& renewal, Deadline sent, bool error_reply) {
  if (renewal.outcome == RenewOutcome::renewed) {
    check(!error_reply && renewal.counted_from == sent, "a renewal counts from when it was sent");
    check(!renewal.fence || *renewal.fence > FencingToken{0}, "a fence is above 0");
  } else if (renewal.outcome == RenewOutcome::lost) {
    check(renewal.cause.has_value(), "a loss has a cause");
  } else {
    check_failure(renewal.error);
  }
}

void check_released(const Released& released, bool error_reply) {
  if (released.outcome == ReleaseOutcome::released) {
    check(!error_reply, "an error is no release");
  } else if (released.outcome == ReleaseOutcome::not_held) {
    check(released.cause.has_value(), "a loss has a cause");
  } else {
    check_failure(released.error);
  }
}

void acquire(Connection& connection, Deadline sent) {
  const AcquireAnswer answer = AcquireCommand::decode(answer_of(connection, sent), Deadline::max());
  if (const auto* granted = std::get_if<Granted>(&answer.outcome)) {
    check(!connection.reply().is_error(), "an error is no grant");
    check(granted->fence > FencingToken{0} && granted->counted_from == sent, "a grant has a fence and a beginning");
  } else if (const auto* busy = std::get_if<Busy>(&answer.outcome)) {
    check(!busy->remaining || *busy->remaining >= Millis(0), "no time is left, or some");
  } else if (const auto* doubtful = std::get_if<Doubtful>(&answer.outcome)) {
    check(doubtful->error.code == Errc::unknown_outcome, "a doubt is called one");
    check_failure(doubtful->error);
  } else {
    check_failure(std::get<Error>(answer.outcome));
  }
  // The server's time decides until when it executes the next request.
  (void)NotAfter(connection, deadline_in(Millis(1'000)));
}

// All three servers of a quorum give the same answers, to the request and to what follows it.
void acquire_at_quorum(Connection& connection, Deadline sent) {
  static const QuorumNodes nodes(parse_quorum("quorum:redis://a,redis://b,redis://c"), Millis(0), Millis(600'000));
  const bool error_reply = connection.reply().is_error();
  const AcquireRequest request{.key = key, .token = token, .ttl = Millis(10'000), .holder = "host:1"};
  AcquireCall acquiring(nodes, request, deadline_in(Millis(1'000)), 0);
  AdoptCall adopting(nodes, key, token, Millis(10'000));
  for (FencedCall* call : {static_cast<FencedCall*>(&acquiring), static_cast<FencedCall*>(&adopting)}) {
    for (std::size_t node = 0; node < nodes.size(); ++node) {
      (void)call->call(node, connection);
      call->saw(node, answer_of(connection, sent), &connection);
    }
    for (std::size_t node = 0; node < nodes.size(); ++node) {
      if (call->more(node, connection) != nullptr) call->saw(node, answer_of(connection, sent), &connection);
    }
    check(!error_reply || call->round().outcome() != AcquireRound::Outcome::acquired, "errors are no majority");
  }
  (void)acquiring.busy();
  check_failure(acquiring.error());
  (void)adopting.renewal(sent);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const unsigned char* data, std::size_t size) {
  const std::string bytes = fuzz::replies_in(fuzz::text_of(data, size));
  const auto connection = fuzz::answered(bytes);
  if (!connection) return 0;
  const bool error_reply = connection->reply().is_error();
  const Deadline sent = LeaseClock::now();
  const auto answer = [&] { return answer_of(*connection, sent); };
  acquire(*connection, sent);
  acquire_at_quorum(*connection, sent);
  check_renewal(RenewCommand::decode(answer()), sent, error_reply);
  check_renewal(AdoptCommand::decode(answer()), sent, error_reply);
  for (const Leaving leaving : {Leaving::release, Leaving::withdraw}) {
    check_released(ReleaseCommand::decode(answer(), leaving), error_reply);
  }
  check_result(BreakCommand::decode(answer()), error_reply);
  check_result(FencedSetCommand::decode(answer()), error_reply);
  const auto info = InspectCommand::decode(answer());
  check_result(info, error_reply);
  if (info.has_value()) check(info.value().queue.size() == info.value().waiting.size(), "both lists are one queue");
  for (const Acks acks : {Acks{1, false}, Acks{1, true}}) {
    const auto too_few = too_few_acks(connection->reply(), acks, connection->server());
    check(too_few || !error_reply, "an error is no acknowledgement");
    if (too_few) check_failure(*too_few);
  }
  return 0;
}
