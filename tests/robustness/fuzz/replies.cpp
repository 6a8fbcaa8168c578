// Fuzzes the decoding of the replies to the library's requests. Whatever a server or a proxy sends, an error reply must
// never count as a grant, a renewal or a release, and each failure must have an explanation.
#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <variant>

#include "fuzz.hpp"
#include "redlease/detail/backend/quorum/quorum_backend.hpp"
#include "redlease/detail/backend/redis/guarded_scripts.hpp"
#include "redlease/detail/backend/redis/redis_backend.hpp"
#include "redlease/detail/backend/redis/replica_acks.hpp"
#include "redlease/detail/backend/redis/replies.hpp"
#include "redlease/testing/manual_clock.hpp"
#include "server.hpp"

using namespace redlease;
using namespace redlease::detail;
using fuzz::check;

namespace {

constexpr std::string_view key = "job", token = "0123456789abcdef.1";
constexpr std::array leases{GuardedLease{key, token}};
// The fake servers do not look at the commands, so only their number matters.
constexpr std::size_t command_count = 2;

void check_failure(const Error& error) {
  check(error.code && !error.detail.empty(), "a failure must have an error code and a message");
}

template <class T>
void check_result(const Result<T>& result, bool error_reply) {
  check(!error_reply || !result.has_value(), "an error reply must not be decoded as a success");
  if (!result.has_value()) check_failure(result.error());
}

void check_renewal(const Renewal& renewal, Deadline sent, bool error_reply) {
  if (renewal.outcome == RenewOutcome::renewed) {
    check(!error_reply && renewal.counted_from == sent,
          "a renewal must not come from an error reply, and must count from the time of its request");
    check(!renewal.fence || *renewal.fence > FencingToken{0}, "a renewal's fence must be above 0");
  } else if (renewal.outcome == RenewOutcome::lost) {
    check(renewal.cause.has_value(), "a lost lease must have a loss cause");
  } else {
    check_failure(renewal.error);
  }
}

void check_released(const Released& released, bool error_reply) {
  if (released.outcome == ReleaseOutcome::released) {
    check(!error_reply, "an error reply must not count as a release");
  } else if (released.outcome == ReleaseOutcome::not_held) {
    check(released.cause.has_value(), "a lost lease must have a loss cause");
  } else {
    check_failure(released.error);
  }
}

void check_acquisition(const Acquisition& outcome, Deadline sent, bool error_reply) {
  if (const auto* granted = std::get_if<Granted>(&outcome)) {
    check(!error_reply, "an error reply must not count as a grant");
    check(granted->fence > FencingToken{0} && granted->counted_from == sent,
          "a grant must have a fence above 0, and must count from the time of its request");
  } else if (const auto* busy = std::get_if<Busy>(&outcome)) {
    check(!busy->remaining || *busy->remaining >= Millis(0), "a busy lease's remaining time must not be negative");
  } else if (const auto* in_doubt = std::get_if<InDoubt>(&outcome)) {
    check(in_doubt->error.code == Errc::unknown_outcome, "an in-doubt acquire must have the code unknown_outcome");
    check_failure(in_doubt->error);
  } else {
    check_failure(std::get<Error>(outcome));
  }
}

void check_guarded(const GuardedReply& reply, bool error_reply) {
  check(!error_reply || reply.outcome == GuardedReply::Outcome::no_answer,
        "an error reply must not count as the outcome of a read or write");
  check(reply.replies.size() == (reply.outcome == GuardedReply::Outcome::done ? command_count : 0),
        "a read or write must have a reply for each command if it is done, and otherwise none");
  check(reply.released.empty() || reply.released.size() == leases.size(),
        "a write must tell of the release of each lease, or of none");
}

// Decodes the reply to an acquire that also reads, as both of its forms would.
void check_acquire_with_read(const Response& response, Deadline sent, bool error_reply) {
  ReadWithAcquire read{{.command_count = command_count}};
  Response of_script = response;
  check_guarded(take_read_of_acquire(of_script, read.request), error_reply);
  check_acquisition(decode_acquire(of_script, token).outcome, sent, error_reply);

  Response of_set = response;
  const GuardedReply reply = take_read_after_set(of_set, {.key = key, .token = token, .read = &read});
  check_guarded(reply, error_reply);
  const std::optional<Acquisition> outcome = decode_plain_acquire(of_set, token);
  if (!outcome || !std::holds_alternative<Granted>(*outcome)) return;
  const bool is_lost = reply.outcome == GuardedReply::Outcome::gone || reply.outcome == GuardedReply::Outcome::taken;
  check(!error_reply && (!is_lost || reply.number != 1), "SET must not count as a grant if its read lacks the token");
}

Task<Acquisition> acquire_once(Backend& backend, const AcquireRequest& request, const Cancellation& cancellation) {
  OwnerToken owner{std::string(request.token)};
  InDoubtRequests in_doubt_requests;
  Waiter waiter(backend.loop(), request, owner, in_doubt_requests);
  WaitReply reply = co_await backend.acquire(waiter, QueueMode::once, Millis(0), cancellation);
  co_return std::move(reply.outcome);
}

// Returns a fake server that answers scripts with the replies in `lines`, and repeats the last reply when they run out.
fuzz::FakeSystem::Server answering_scripts(std::string_view lines) {
  return [lines, reply = std::string()](std::string_view command) mutable -> std::string {
    if (command == "TIME") return fuzz::replies_in("[\n$1700000000\n$0\n]");
    if (!command.starts_with("EVAL")) return "+OK\r\n";
    if (!lines.empty()) reply = fuzz::take_reply(lines);
    return reply;
  };
}

// Sends a guarded write that also releases its lease to a fake server.
void write_guarded(std::string_view lines, bool only_errors) {
  static const ServerConfig endpoint = parse_server("redis://server");
  fuzz::FakeSystem system(answering_scripts(lines));
  const Cancellation cancellation = system.cancellation();
  RedisBackend backend(std::make_unique<SingleRouter>(std::make_unique<Dialer>(system.loop(), endpoint), NodeConfig{}),
                       "server");
  const ReleaseRequest release{.key = key, .token = token};
  GuardedWrite write{.give_up_at = cancellation.deadline, .releases = {&release}};
  const GuardedRequest request{.leases = leases, .command_count = command_count, .own_key = "record", .write = &write};
  const GuardedReply reply =
      system.loop().run([&] { return backend.run_guarded(request, cancellation, write.give_up_at); });
  check_guarded(reply, only_errors);
  if (reply.outcome == GuardedReply::Outcome::no_answer) check_failure(reply.error);
}

// Acquires and adopts a lease on a quorum of three fake servers.
void use_quorum(std::string_view lines, bool only_errors) {
  static const auto servers = parse_quorum("quorum:redis://a,redis://b,redis://c");
  const fuzz::FakeSystem::Server server = answering_scripts(lines);
  const ManualClock clock;
  const auto call = [&](auto start) {
    fuzz::FakeSystem system(server);
    const Cancellation cancellation = system.cancellation();
    QuorumBackend backend(system.loop(), std::make_shared<Quorum>(servers, Millis(0)), {&clock, Millis(600'000)},
                          "quorum");
    return system.loop().run([&] { return start(backend, cancellation); });
  };

  const AcquireRequest request{.key = key, .token = token, .ttl = Millis(10'000), .holder = "host:1"};
  const auto acquire = [&](Backend& backend, const Cancellation& cancellation) {
    return acquire_once(backend, request, cancellation);
  };
  check_acquisition(call(acquire), clock.now(), only_errors);
  const RenewRequest adoption{.key = key, .token = token, .ttl = request.ttl, .adopt = true};
  const auto adopt = [&](Backend& backend, const Cancellation& cancellation) {
    return backend.renew(adoption, cancellation);
  };
  check_renewal(call(adopt), clock.now(), only_errors);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const unsigned char* data, std::size_t size) {
  const std::string_view lines = fuzz::text_of(data, size);
  const auto reply = fuzz::first_reply(lines);
  if (!reply) return 0;
  const bool error_reply = reply->is_error();
  const Deadline sent = LeaseClock::now();
  Response response;
  const auto make_response = [&]() -> Response& {
    response = {
        .delivery = Delivery::replied, .reply = *reply, .server = "server", .received_at = sent, .counted_from = sent};
    interpret_error(response);
    return response;
  };
  const AcquireReply acquired = decode_acquire(make_response(), token);
  check_acquisition(acquired.outcome, sent, error_reply);
  // The library computes the deadline of its next request from the server's time in this reply, so no reply may make
  // that time zero or negative.
  ServerClock clock;
  clock.on_sample(sent, sent, acquired.server_time);
  check(clock.upper_bound(sent + Millis(1'000)) > 0, "the estimate of a server's time must be positive");
  // After an error, the library may retry and succeed with the next reply. So a failure is required only if the error
  // is the input's only reply.
  std::string_view later_lines = lines;
  fuzz::take_reply(later_lines);
  const bool only_errors = error_reply && later_lines.empty();
  use_quorum(lines, only_errors);
  write_guarded(lines, only_errors);
  check_acquire_with_read(make_response(), sent, error_reply);
  check_renewal(decode_renew(make_response()), sent, error_reply);
  check_renewal(decode_adopt(make_response()), sent, error_reply);
  for (const ReleaseKind kind : {ReleaseKind::release, ReleaseKind::withdraw}) {
    check_released(decode_release(make_response(), kind), error_reply);
  }
  check_result(decode_break(make_response()), error_reply);
  check_result(decode_fenced_set(make_response()), error_reply);
  check_result(decode_fenced_get(make_response(), /*stores_fence=*/true), error_reply);
  const auto info = decode_inspect(make_response());
  check_result(info, error_reply);
  if (info.has_value())
    check(info.value().held != info.value().holders.empty(), "a lease must list holders if and only if it is held");
  const auto too_few = too_few_acks(*reply, /*acks=*/1, "server");
  check(too_few || !error_reply, "an error reply must not count as a replica's acknowledgement");
  if (too_few) check_failure(*too_few);
  return 0;
}
