// Tests how the request for each script is encoded, and how its replies are decoded. The tests work on bytes alone,
// without a server or a connection.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "framework/servers/script_result.hpp"
#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/meta_refresh.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/replica_acks.hpp"
#include "redlease/detail/backend/redis/replies.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;
using testing_support::Element;
using testing_support::script_result;

// Splits `reply` at every position, and checks that the decoded result always satisfies `is_right`. It also checks that
// the result satisfies `is_in_doubt` if the connection closes before the reply is complete.
template <class Decode, class IsRight, class IsInDoubt>
void expect_reply(Decode decode, const std::string& reply, IsRight is_right, IsInDoubt is_in_doubt) {
  for (std::size_t split = 0; split <= reply.size(); ++split) {
    ReplyReader reader;
    reader.feed(std::string_view(reply).substr(0, split));
    if (split < reply.size()) {
      ASSERT_EQ(reader.next(), ReplyReader::State::needs_more) << split;
      Response broken{.delivery = Delivery::in_doubt, .error = {Errc::connection_closed, "x"}};
      EXPECT_TRUE(is_in_doubt(decode(broken)));
      reader.feed(std::string_view(reply).substr(split));
    }
    ASSERT_EQ(reader.next(), ReplyReader::State::ready) << split;
    Response whole{.delivery = Delivery::replied, .reply = reader.reply()};
    EXPECT_TRUE(is_right(decode(whole))) << split;
  }
}

// Returns the bytes that `encode` writes, with each CRLF replaced by a space.
template <class Encode, class... Arguments>
std::string frame_of(Encode encode, const Arguments&... arguments) {
  std::string frame;
  ConnectionState connection{.cached_scripts = ~0U};
  Encoder out{frame, connection};
  encode(out, arguments...);
  for (std::size_t at = 0; (at = frame.find("\r\n", at)) != frame.npos;) frame.replace(at, 2, " ");
  return frame;
}

TEST(Commands, CommandsEncodeKeysAndArguments) {
  const std::string sha(Scripts::renew.sha());
  EXPECT_EQ(frame_of(encode_renew, 9s, RenewRequest{"k", "t", 30s}),
            "*7 $7 EVALSHA $40 " + sha + " $1 1 $1 k $1 t $5 30000 $1 0 ");
  EXPECT_NE(
      frame_of(encode_adopt, 9s, RenewRequest{"k", "t", 30s}).find("$1 2 $1 k $15 k:{k}lease:meta $1 t $5 30000 "),
      std::string::npos);
  const auto release = [](const ReleaseRequest& request) {
    return frame_of(encode_release, first_release_script(request), 9s, request);
  };
  EXPECT_TRUE(
      release({"k", "t", ReleaseKind::release}).ends_with("$15 k:{k}lease:seen $1 t $4 9000 $0  $4 none $0  $1 0 "));
  EXPECT_TRUE(release({"k", "t", ReleaseKind::withdraw, {}, "entry"}).ends_with("$1 t $4 9000 $5 entry $0  $1 0 "));
  EXPECT_TRUE(release({"k", "t", ReleaseKind::release, 5s}).ends_with("$1 t $4 9000 $0  $4 5000 $0  $1 0 "));
  EXPECT_TRUE(release({.key = "k", .token = "t", .kind = ReleaseKind::hand_over, .held_for = 99ms})
                  .ends_with("$4 none $5 brief $1 1 "));
  EXPECT_TRUE(release({.key = "k", .token = "t", .kind = ReleaseKind::hand_over, .held_for = 100ms})
                  .ends_with("$4 none $0  $1 1 "));
  const FencingToken at_ten_seconds{10 << 20};
  EXPECT_TRUE(release({.key = "k", .token = "t", .fence = at_ten_seconds, .held_for = 3s})
                  .ends_with("lease:queue $1 t $5 22002 $1 0 "));
  EXPECT_TRUE(
      release({.key = "k", .token = "t", .fence = FencingToken{0}}).ends_with("lease:queue $1 t $4 keep $1 0 "));
  EXPECT_TRUE(frame_of(encode_fenced_set, "k", "v", FencingToken{7}, WriteId{"w", 3})
                  .ends_with("$1 1 $1 k $1 7 $1 v $1 w $1 3 $1 0 "));
}

// A full cache drops scripts without telling anybody.
TEST(Commands, WithdrawalInTheBackgroundDoesNotRelyOnTheCache) {
  const ReleaseRequest withdrawal{
      .key = "k", .token = "t", .kind = ReleaseKind::withdraw, .late_until = Deadline::max()};
  ConnectionState connection{.cached_scripts = ~0U};
  const auto carries_text = [&] {
    std::string frame;
    Encoder out{frame, connection};
    encode_release(out, first_release_script(withdrawal), 9s, withdrawal);
    return out.texts != 0;
  };
  EXPECT_TRUE(carries_text());
  EXPECT_FALSE(carries_text()) << "a burst must carry the text only once";
  while (!connection.script_ids.empty()) connection.script_ids.pop_front();  // the replies arrive
  EXPECT_TRUE(carries_text());
}

TEST(MetaRefreshes, MetaOutlivesTheLeaseByTheRetentionAndIsSeldomExtended) {
  constexpr Millis retention = 10min;
  for (const Millis ttl : std::initializer_list<Millis>{7s, 30s, 59min, 24h}) {
    const Deadline acquired{1h};
    Deadline meta_expires = acquired + ttl + 2 * retention;
    Deadline deadline = acquired + ttl;
    MetaCoverage meta{deadline};
    int refreshes = 0;
    for (Deadline now = acquired + ttl / 3; now < acquired + 100h; now += ttl / 3) {
      RenewRequest request{"k", "t", ttl};
      request.beyond_meta = meta.exceeded_by(now + ttl);
      if (refreshes_meta(request, retention)) {
        ++refreshes;
        meta.expiry = now + ttl;
        meta_expires = now + ttl + 2 * retention;
      }
      deadline = now + ttl;
      ASSERT_GE(meta_expires, deadline + retention) << ttl.count();
    }
    EXPECT_LE(refreshes, 100h / (retention / 2)) << ttl.count();
  }
}

TEST(Commands, AnAcquireIsGrantedBusyRefusedOrInDoubt) {
  const auto is_in_doubt = [](const AcquireReply& a) { return std::holds_alternative<InDoubt>(a.outcome); };
  const auto granted = [](const AcquireReply& a) {
    const Granted* grant = std::get_if<Granted>(&a.outcome);
    return grant != nullptr && grant->fence == FencingToken{1700000000000001} && a.server_time == 1700000000000002;
  };
  const auto acquire = [](Response& response) { return decode_acquire(response, "t"); };
  constexpr std::int64_t now = 1'700'000'000'000'002;
  expect_reply(acquire, script_result({"granted", now - 1, now}), granted, is_in_doubt);
  const auto busy = [](const AcquireReply& a) {
    const Busy* found = std::get_if<Busy>(&a.outcome);
    return found != nullptr && found->remaining == 1500ms && found->holder == "host:1 job" && !a.position;
  };
  const Element held = Element::array({"held", 1'500, "an owner", "v1 7 an owner 1 host:1 job"});
  expect_reply(acquire, held.bytes(), busy, is_in_doubt);
  expect_reply(acquire, script_result({"busy", held}), busy, is_in_doubt);
  const auto queued = [](const AcquireReply& a) {
    return std::holds_alternative<Busy>(a.outcome) && a.position && a.position->ahead == 3 && a.position->subscribed &&
           a.arrival == 1700000000000000 && a.server_time == 1700000000000002;
  };
  expect_reply(acquire, script_result({"queued", held, now, now - 2, 3, "reachable"}), queued, is_in_doubt);
  const auto too_late = [](const AcquireReply& a) {
    const Error* error = std::get_if<Error>(&a.outcome);
    return error != nullptr && error->code == Errc::timed_out && a.too_late && a.server_time == 1700000000000002;
  };
  expect_reply(acquire, script_result({"late", now}), too_late, is_in_doubt);
  const auto no_fence = [](const AcquireReply& a) { return std::holds_alternative<Error>(a.outcome) && !a.too_late; };
  expect_reply(acquire, script_result({"no_fence_left"}), no_fence, is_in_doubt);
  expect_reply(acquire, "$4\r\nnope\r\n", is_in_doubt, is_in_doubt);
}

TEST(Commands, ARenewalIsRenewedLostOrInDoubt) {
  const auto is_in_doubt = [](const Renewal& r) { return r.outcome == RenewOutcome::unknown; };
  expect_reply(
      decode_renew, script_result({"renewed"}), [](const Renewal& r) { return r.outcome == RenewOutcome::renewed; },
      is_in_doubt);
  expect_reply(
      decode_renew, script_result({"gone"}), [](const Renewal& r) { return r.cause == LossCause::gone; }, is_in_doubt);
  expect_reply(
      decode_renew, script_result({"taken"}), [](const Renewal& r) { return r.cause == LossCause::taken; },
      is_in_doubt);
  for (const std::string nonsense : {":2\r\n", ":-2\r\n", "+OK\r\n", "$-1\r\n", "*0\r\n", "*1\r\n:1\r\n"}) {
    expect_reply(decode_renew, nonsense, is_in_doubt, is_in_doubt);
  }
}

TEST(Commands, AdoptReturnsFence) {
  const auto is_in_doubt = [](const Renewal& r) { return r.outcome == RenewOutcome::unknown; };
  expect_reply(
      decode_adopt, script_result({"adopted", 17}), [](const Renewal& r) { return r.fence == FencingToken{17}; },
      is_in_doubt);
  expect_reply(
      decode_adopt, script_result({"gone"}), [](const Renewal& r) { return r.cause == LossCause::gone; }, is_in_doubt);
  expect_reply(
      decode_adopt, script_result({"no_fence_left"}),
      [](const Renewal& r) { return r.outcome == RenewOutcome::unavailable && r.error.code; }, is_in_doubt);
  expect_reply(decode_adopt, script_result({"adopted", 0}), is_in_doubt, is_in_doubt);
}

TEST(Commands, AReleaseIsReleasedNotHeldOrInDoubt) {
  const auto release = [](Response& response) { return decode_release(response, ReleaseKind::release); };
  const auto is_in_doubt = [](const Released& r) { return r.outcome == ReleaseOutcome::unknown; };
  expect_reply(
      release, script_result({"released"}), [](const Released& r) { return r.outcome == ReleaseOutcome::released; },
      is_in_doubt);
  expect_reply(
      release, script_result({"released_unannounced"}), [](const Released& r) { return r.notify_failed; }, is_in_doubt);
  expect_reply(
      release, script_result({"released_before"}), [](const Released& r) { return r.cause == LossCause::gone; },
      is_in_doubt);
  expect_reply(
      release, script_result({"taken"}), [](const Released& r) { return r.cause == LossCause::taken; }, is_in_doubt);
  const auto withdrawal = [](Response& response) { return decode_release(response, ReleaseKind::withdraw); };
  expect_reply(
      withdrawal, script_result({"released_before"}),
      [](const Released& r) { return r.outcome == ReleaseOutcome::released; }, is_in_doubt);
  // If a release was sent twice and the second request finds no key, the first may have deleted it, so the outcome is
  // unknown.
  ReplyReader reader;
  reader.feed(script_result({"gone"}));
  ASSERT_EQ(reader.next(), ReplyReader::State::ready);
  Response gone{.delivery = Delivery::replied, .resent = true, .reply = reader.reply()};
  EXPECT_TRUE(is_in_doubt(release(gone)));
}

TEST(Commands, BreakReportsOutcomeOrRefusalReason) {
  const auto is_in_doubt = [](const Result<bool>& r) { return r.error().code == Errc::unknown_outcome; };
  expect_reply(decode_break, script_result({"broken"}), [](const Result<bool>& r) { return r.value(); }, is_in_doubt);
  expect_reply(
      decode_break, script_result({"not_held"}), [](const Result<bool>& r) { return !r.value(); }, is_in_doubt);
  expect_reply(
      decode_break, script_result({"wrong_size", 300}),
      [](const Result<bool>& r) { return r.error().code == Errc::not_a_lease; }, is_in_doubt);
}

TEST(Commands, AFencedSetIsAcceptedRefusedOrNotForThisKey) {
  const auto is_in_doubt = [](const Result<Unit>& r) { return r.error().code == Errc::unknown_outcome; };
  expect_reply(
      decode_fenced_set, script_result({"written", "7"}), [](const Result<Unit>& r) { return r.has_value(); },
      is_in_doubt);
  expect_reply(
      decode_fenced_set, script_result({"stale", "9"}),
      [](const Result<Unit>& r) { return r.error().code == Errc::lost && r.error().highest_fence == FencingToken{9}; },
      is_in_doubt);
  expect_reply(
      decode_fenced_set, script_result({"not_a_fenced_value"}),
      [](const Result<Unit>& r) { return r.error().code == Errc::not_a_lease; }, is_in_doubt);
}

// A read changes nothing, so a missing or bad reply is a plain failure and never an unknown outcome.
TEST(Commands, AFencedGetFindsAValueNothingOrSomethingElse) {
  const auto decode_read = [](Response& response) { return decode_fenced_get(response, /*stores_fence=*/false); };
  using Read = Result<std::optional<std::string>>;
  const auto failed = [](const Read& r) { return !r.has_value() && r.error().code != Errc::unknown_outcome; };
  expect_reply(decode_read, script_result({"found", "v"}), [](const Read& r) { return r.value() == "v"; }, failed);
  expect_reply(decode_read, script_result({"missing"}), [](const Read& r) { return !r.value(); }, failed);
  expect_reply(
      decode_read, script_result({"not_a_fenced_value"}),
      [](const Read& r) { return r.error().code == Errc::not_a_lease; }, failed);
  expect_reply(decode_read, "+OK\r\n", failed, failed);
}

TEST(Commands, InspectReadsHolderAndWaiters) {
  const auto is_in_doubt = [](const Result<LeaseInfo>& r) { return r.error().code == Errc::unknown_outcome; };
  const Element entries = Element::array({"v1 t 30000 60000 0 - h:2 me", "3000000"});
  const std::string reply = script_result(
      {"held", 5'000'000, 1'000, "owner", "v1 7 owner 1000000 h:1 a job", 1, entries, Element::array({})});
  expect_reply(
      decode_inspect, reply,
      [](const Result<LeaseInfo>& r) {
        const LeaseInfo& info = r.value();
        const LeaseInfo::Holder& first = info.holders.at(0);
        return info.held && first.holder == "h:1" && first.label == "a job" && first.held_for == 4s &&
               info.remaining == 1s && info.waiting.at(0).holder == "h:2" && info.waiting.at(0).label == "me" &&
               info.waiting.at(0).waited == 2s;
      },
      is_in_doubt);
}

TEST(Commands, AnAckedLeaseMustStillHaveItsTtl) {
  EXPECT_TRUE(has_its_ttl(30'000, 30s, 0s));
  EXPECT_TRUE(has_its_ttl(20'000, 30s, 10s));
  EXPECT_TRUE(has_its_ttl(19'900, 30s, 10s)) << "the clocks may differ by 1 %";
  EXPECT_FALSE(has_its_ttl(19'800, 30s, 10s)) << "an older lease, whose renewal was lost in a failover";
  EXPECT_TRUE(has_its_ttl(-1, 30s, 0s)) << "it never expires";
  EXPECT_FALSE(has_its_ttl(-2, 30s, 60s)) << "it is gone";
}

TEST(Commands, AnAckedLeaseCountsFromWhatItsExpiryProves) {
  const Deadline sent{100s};
  const AckedLease lease{"key", "token", 300ms, sent};
  EXPECT_EQ(proven_start(lease, 291, sent + 10ms), sent);
  EXPECT_EQ(proven_start(lease, 284, sent + 10ms), sent - 6ms) << "the server has only the renewal of 6 ms before";
  EXPECT_EQ(proven_start(lease, -1, sent + 10ms), sent) << "it never expires";
}

TEST(Commands, MissingScriptIsSentAsTextOnce) {
  const auto renew_twice = [](Encoder& out) {
    out.connection.missing_scripts = Scripts::renew.bit();
    for (int i = 0; i < 2; ++i) out.script(Scripts::renew, 1, {"k", "t", "30000"});
  };
  const std::string frame = frame_of(renew_twice);
  EXPECT_TRUE(frame.starts_with("*7 $4 EVAL "));
  EXPECT_NE(frame.find(Scripts::renew.source()), frame.npos);
  EXPECT_NE(frame.find("EVALSHA"), frame.npos);
}

TEST(Commands, AHandOverHasAPingInFrontAndOnlyOnce) {
  const auto hand_over = [](Encoder& out, bool after_noscript) {
    out.by_text = after_noscript;
    encode_release(out, ScriptKind::queue, 9s, {"k", "t", ReleaseKind::hand_over});
    EXPECT_EQ(out.replies, after_noscript ? 1U : 2U);
  };
  EXPECT_TRUE(frame_of(hand_over, false).starts_with("*1 $4 PING "));
  EXPECT_EQ(frame_of(hand_over, true).find("PING"), std::string::npos);
}

TEST(QueueTexts, EntryRoundTrips) {
  const std::string entry = QueueEntry::make(
      "t", {.key = "k", .token = {}, .ttl = 30s, .floor = FencingToken{5}, .holder = "h:1", .label = "a b"}, 60s,
      "channel");
  EXPECT_EQ(entry, "v1 t 30000 60000 5 channel h:1 a b");
  EXPECT_EQ(QueueEntry::holder(entry), "h:1 a b");
  EXPECT_EQ(QueueEntry::holder("v1 t 30000 60000 5 - h:1 "), "h:1");
  EXPECT_EQ(QueueEntry::holder(""), "");
}

TEST(GrantMessage, OnlyAProofForThisGrantKeyAndTokenCounts) {
  const std::string proof =
      "2d0dbea0478c29055efd338cfe7a0807f09e6a04";  // from: printf '17/3 1000 a key token' | sha1sum
  const GrantMessage grant = GrantMessage::read("17/3 1000 " + proof, "a key", "token").value();
  EXPECT_EQ(grant.fence, FencingToken{17});
  EXPECT_EQ(grant.slot, 3U);
  EXPECT_EQ(grant.server_time, 1000);

  EXPECT_FALSE(GrantMessage::read("17/3 1000 " + proof, "key", "token"));
  EXPECT_FALSE(GrantMessage::read("17/3 1000 " + proof, "a key", "other"));
  for (const std::string& forged :
       {"18/3 1000 " + proof, "17/4 1000 " + proof, "17/3 1001 " + proof, proof, "17/3 1000 " + proof.substr(0, 39),
        std::string("17/3 1000 "), std::string("ask")}) {
    EXPECT_FALSE(GrantMessage::read(forged, "a key", "token")) << forged;
  }
}

}  // namespace
}  // namespace redlease
