// QuorumServer, on which the simulations of the quorum rest, does what the scripts do.
#include <algorithm>
#include <array>
#include <stdexcept>
#include <string>
#include <string_view>

#include "against_server.hpp"
#include "quorum_server.hpp"
#include "store/quorum/quorum_commands.hpp"
#include "store/redis/commands.hpp"
#include "store/redis/replies.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

constexpr std::string_view key{"lease"};

class QuorumModel {
 public:
  explicit QuorumModel(std::uint64_t seed) { lease_.retention = ttl * static_cast<int>(1 + seed % 4) / 2; }
  static std::vector<std::string> channels() { return {}; }

  Compared step(StillServer& server, Dice dice) {
    now_ += some_time(dice, std::array{ttl.count() * 1'000});
    server.move_clock(now_);
    const Token token = 1 + dice.one_of(3);
    const std::int64_t not_after = now_ + (dice.chance(15) ? static_cast<std::int64_t>(dice.one_of(3)) - 2 : 1'000'000);
    const std::uint64_t what = dice.one_of(100);
    Compared compared = what < 45   ? acquire(server, token, not_after, dice)
                        : what < 65 ? renew(server, token, not_after, dice)
                        : what < 80 ? raise(server, token, dice)
                                    : release(server, token, dice);
    compared.asked = std::to_string(now_ - beginning) + " us: " + compared.asked;
    return with_state(server, std::move(compared));
  }

 private:
  using Token = QuorumServer::Token;
  using Status = QuorumServer::Status;

  static std::string name(Token token) { return "holder" + std::to_string(token); }
  static std::string numbered(const char* what, std::uint64_t number) { return what + std::to_string(number); }

  Compared acquire(StillServer& server, Token token, std::int64_t not_after, Dice& dice) {
    constexpr std::array<std::int64_t, 7> errors{-3'000'000, -10'001, -10'000, 0, 10'000, 10'001, 3'000'000};
    const std::int64_t proposed = dice.chance(10) ? 0 : now_ + errors[dice.one_of(errors.size())];
    const QuorumServer::Reply reply = lease_.acquire(token, ttl, not_after, now_, proposed);
    const std::string who = name(token);
    encode_quorum_acquire(server.script(not_after), lease_.retention,
                          {.key = key, .token = who, .ttl = ttl, .holder = "host:1", .label = who},
                          StillServer::deadline, proposed);
    if (reply.status == Status::yes) fence_ = reply.fence;
    const std::string expected =
        reply.status == Status::yes
            ? numbered("granted, with fence ", reply.fence) + " of " + std::to_string(reply.fence_time)
        : reply.status == Status::busy ? "busy, " + (reply.holder == 0 ? "" : name(reply.holder))
                                       : "too late";
    return {who + " asks" + (not_after < now_ ? ", too late" : ""), expected, [](StillServer& at) {
              const std::vector<Reply>& items = reply_of(at).items;
              if (items.at(0).integer == 1)
                return "granted, with fence " + items.at(1).text + " of " + items.at(3).text;
              return items[0].integer == 0 ? "busy, " + items.at(3).text : std::string("too late");
            }};
  }

  // Also with the fence of another, or with none.
  Compared renew(StillServer& server, Token token, std::int64_t not_after, Dice& dice) {
    const std::uint64_t fence = dice.chance(20) ? 0 : fence_ - dice.one_of(2) * std::min<std::uint64_t>(fence_, 1);
    const bool min_hold = dice.chance(50);
    const QuorumServer::Reply reply = lease_.renew(token, ttl, fence, not_after, now_, min_hold);
    const QuorumGrants::Grant grant{.who = "host:1 " + name(token), .fence = FencingToken{fence}};
    encode_quorum_renew(server.script(not_after), lease_.retention, {key, name(token), ttl, min_hold}, grant,
                        {grant.fence, StillServer::deadline}, Deadline());
    return {name(token) + numbered(" renews, with fence ", fence) + (not_after < now_ ? ", too late" : ""),
            reply.status == Status::yes        ? "renewed"
            : reply.status == Status::repaired ? "put back"
            : reply.fence != 0                 ? numbered("granted since, with fence ", reply.fence)
                                               : "not renewed",
            [](StillServer& at) -> std::string {
              const Reply& actual = reply_of(at);
              if (has_shape(actual, "itt")) return "granted since, with fence " + actual.items[2].text;
              if (actual.kind != Reply::Kind::integer || actual.integer < 1) return "not renewed";
              return actual.integer == 1 ? "renewed" : "put back";
            }};
  }

  Compared raise(StillServer& server, Token token, Dice& dice) {
    const std::uint64_t fence = fence_ + dice.one_of(4);
    const QuorumServer::Reply reply = lease_.raise(token, fence, now_);
    encode_quorum_raise(server.script(), key, name(token), FencingToken{fence});
    return {name(token) + numbered(" raises to ", fence),
            reply.status == Status::yes ? numbered("raised, to ", reply.fence) : "not raised", [](StillServer& at) {
              const std::vector<Reply>& items = reply_of(at).items;
              return items.at(0).integer == 1 ? "raised, to " + items.at(1).text : std::string("not raised");
            }};
  }

  Compared release(StillServer& server, Token token, Dice& dice) {
    const bool unsettled = dice.chance(50);
    std::optional<Millis> min_hold;
    if (dice.chance(40)) min_hold = ttl * static_cast<int>(dice.one_of(4)) / 2;
    const QuorumServer::Reply reply = lease_.release(token, unsettled, now_, min_hold);
    const Deadline ordered_since = unsettled ? Deadline::min() : Deadline::max();
    encode_quorum_release(server.script(), lease_.retention,
                          {std::string(key), name(token), ordered_since, true, min_hold});
    return {name(token) + " releases" + (min_hold ? " after " + ms(*min_hold) : "") +
                (unsettled ? ", and a request may be on its way" : ""),
            reply.status == Status::yes ? "released" : "not held",
            [](StillServer& at) { return reply_of(at).integer == 1 ? "released" : "not held"; }};
  }

  static const Reply& reply_of(StillServer& server) {
    const Response& response = server.response();
    if (!response.has_reply()) throw std::runtime_error(response.error.detail);
    return response.reply;
  }

  Compared with_state(StillServer& server, Compared compared) {
    encode_inspect(server.script(), key);
    const Token holder = lease_.holder(now_);
    compared.expected +=
        holder == 0 ? "\n    free" : "\n    held by " + name(holder) + " for " + ms(lease_.remaining(now_));
    compared.expected += numbered(", fence ", lease_.fence());
    compared.answered = [answered = std::move(compared.answered)](StillServer& at) {
      std::string real = answered(at);
      const LeaseInfo now = decode_inspect(at.response()).value();
      real += now.held ? "\n    held by " + now.label + " for " + ms(now.remaining) : "\n    free";
      return real + numbered(", fence ", static_cast<std::uint64_t>(now.fence));
    };
    return compared;
  }

  static constexpr Millis ttl{50};
  QuorumServer lease_;
  std::uint64_t fence_{0};  // the latest
  std::int64_t now_{beginning};
};

TEST(ServerConformance, SimulatedQuorumServersMatchScripts) {
  AgainstServer<QuorumModel>().run(3'000, {"busy", "granted", "granted since", "not held", "not raised", "not renewed",
                                           "put back", "raised", "released", "renewed", "too late"});
}

}  // namespace
}  // namespace redlease
