// QueueServer, on which the simulations rest, does what the scripts do.
#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <string_view>

#include "against_server.hpp"
#include "queue_server.hpp"
#include "store/redis/commands.hpp"
#include "store/redis/queue_entry.hpp"
#include "store/redis/replies.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

constexpr std::array<std::string_view, 2> keys{"first", "second"};

// A client that asks for a lease. Its token never changes, so some requests come late: after the wait or the
// lease that they belong to.
struct Asker {
  std::string token, subscription;
  std::size_t lease{};
  bool subscribed{false};
  Millis ttl{}, lifetime{}, min_hold{};  // min_hold: 0: none
  std::int64_t arrival{0};
  std::string entry{};
};

class QueueModel {
 public:
  explicit QueueModel(std::uint64_t seed) {
    Dice dice(~seed);
    no_publish_ = dice.chance(10);
    no_count_ = dice.chance(10);
    for (std::size_t i = 0; i < 5; ++i) {
      const std::string number = std::to_string(i);
      Asker& asker = askers_.emplace_back(Asker{.token = "asker" + number, .subscription = number, .lease = i / 4});
      asker.subscribed = dice.chance(60);
      if (!asker.subscribed) asker.subscription += "deaf";
      asker.ttl = Millis(1 + dice.one_of(200));
      asker.lifetime = Millis(3 + dice.one_of(600));
      if (dice.chance(30)) asker.min_hold = Millis(1 + dice.one_of(300));
      if (asker.subscribed) leases_[asker.lease].subscribe(static_cast<QueueServer::SubscriptionId>(i + 1));
    }
    for (QueueServer& lease : leases_) {
      lease.no_publish = no_publish_;
      lease.retention = retention;
      lease.no_count = no_count_;
    }
  }

  static std::vector<std::string> channels() {
    std::vector<std::string> channels;
    for (int i = 0; i < 5; ++i) channels.push_back("redlease:inbox:" + std::to_string(i));
    return channels;
  }

  Compared step(StillServer& server, Dice dice) {
    if (!begun_) begin(server);
    pass_time(dice);
    server.move_clock(now_);
    const std::size_t who = dice.one_of(askers_.size());
    Asker& asker = askers_[who];
    const std::uint64_t what = dice.one_of(100);
    if (no_publish_ || no_count_) server.add({"AUTH", "limited", ""});
    Compared compared = what < 60   ? ask(server, asker, who + 1, dice)
                        : what < 75 ? release(server, asker, who + 1, dice)
                        : what < 90 ? renew(server, asker, who + 1)
                                    : set(server, asker.lease, dice);
    if (no_publish_ || no_count_) server.add({"AUTH", "default", ""});
    compared.asked = std::to_string(now_ - beginning) + " us: " + compared.asked;
    return with_state(server, asker.lease, std::move(compared));
  }

 private:
  using Token = QueueServer::Token;

  void begin(StillServer& server) {
    begun_ = true;
    if (!no_publish_ && !no_count_) return;
    const std::string_view publish = no_publish_ ? "-publish" : "+publish", count = no_count_ ? "-pubsub" : "+pubsub";
    server.add({"ACL", "SETUSER", "limited", "on", "nopass", "~*", "+@all", publish, count});
  }

  void pass_time(Dice& dice) {
    const Asker& asker = askers_[dice.one_of(askers_.size())];
    const std::array<std::int64_t, 6> spans{0,
                                            asker.ttl.count() * 1'000,
                                            asker.min_hold.count() * 1'000,
                                            asker.lifetime.count() * 250,
                                            asker.lifetime.count() * 500,
                                            asker.lifetime.count() * 1'000};
    now_ += some_time(dice, spans);
  }

  Compared ask(StillServer& server, Asker& asker, Token token, Dice& dice) {
    static constexpr std::array hows{QueueMode::once, QueueMode::queue, QueueMode::queue, QueueMode::reserve,
                                     QueueMode::last};
    static constexpr std::array names{"tries", "asks for a place", "asks for a place to be reserved",
                                      "asks for the last time"};
    const QueueMode how = hows[dice.one_of(hows.size())];
    const std::int64_t not_after = now_ + (dice.chance(8) ? static_cast<std::int64_t>(dice.one_of(3)) - 2 : 1'000'000);
    QueueServer& lease = leases_[asker.lease];
    const QueueServer::Reply reply = lease.acquire({.token = token,
                                                    .how = how,
                                                    .ttl = std::max(asker.ttl, asker.min_hold),
                                                    .lifetime = asker.lifetime,
                                                    .subscription = static_cast<QueueServer::SubscriptionId>(token),
                                                    .arrival = asker.arrival,
                                                    .not_after = not_after},
                                                   now_);
    AcquireRequest request{.key = keys[asker.lease], .token = asker.token, .ttl = std::max(asker.ttl, asker.min_hold)};
    request.holder = "host:1";
    request.label = asker.token;
    if (how != QueueMode::once)
      QueueEntry::write(asker.entry, asker.token, request, asker.lifetime, asker.subscription);
    const WaiterWords waiter{how == QueueMode::last ? "l" : "q", asker.entry, asker.arrival, asker.lifetime,
                             how == QueueMode::queue ? std::string_view(asker.subscription) : "-"};
    encode_acquire(server.script(not_after), retention, request, StillServer::deadline,
                   how == QueueMode::once ? nullptr : &waiter);
    const bool lost = dice.chance(10);  // on the way back
    if (reply.status == QueueServer::Status::queued && !lost) asker.arrival = reply.arrival;
    return {asker.token + " " + names[static_cast<std::size_t>(how)] + (not_after < now_ ? ", too late" : "") +
                (lost ? ", and the answer is lost" : ""),
            text_of(reply), [](StillServer& at) { return text_of(decode_acquire(at.response())); }};
  }

  static std::string text_of(const QueueServer::Reply& reply) {
    switch (reply.status) {
      case QueueServer::Status::too_late: return "too late";
      case QueueServer::Status::acquired: return "granted, with fence " + std::to_string(reply.fence);
      case QueueServer::Status::busy: return "busy, for " + ms(reply.position.remaining);
      case QueueServer::Status::queued: return text_of(reply.position, reply.arrival);
    }
    return "";
  }
  static std::string text_of(const AcquireReply& reply) {
    if (reply.too_late) return "too late";
    if (const auto* granted = std::get_if<Granted>(&reply.outcome)) {
      return "granted, with fence " + std::to_string(static_cast<std::uint64_t>(granted->fence));
    }
    if (reply.position) return text_of(*reply.position, reply.arrival);
    if (const auto* busy = std::get_if<Busy>(&reply.outcome)) return "busy, for " + ms(busy->remaining);
    return std::get<Error>(reply.outcome).detail;
  }
  static std::string text_of(const QueuePosition& position, std::int64_t arrival) {
    return "queued, behind " + std::to_string(position.ahead) + ", busy for " + ms(position.remaining) +
           (position.foreign ? " with a stranger" : "") + (position.subscribed ? ", " : ", not subscribed, ") +
           "came at " + std::to_string(arrival - beginning) + " us";
  }

  Compared release(StillServer& server, Asker& asker, Token token, Dice& dice) {
    std::optional<Millis> min_hold;
    if (asker.min_hold > Millis(0)) min_hold = dice.chance(80) ? asker.min_hold : Millis(0);
    const bool released = leases_[asker.lease].release(token, now_, min_hold);
    encode_release(server.script(), retention,
                   {keys[asker.lease], asker.token, ReleaseKind::release, min_hold, asker.entry});
    return {asker.token + " releases" + (min_hold ? ", with a min_hold of " + ms(min_hold) : ""),
            released ? "released" : "not held", [](StillServer& at) {
              const Released reply = decode_release(at.response(), ReleaseKind::withdraw);
              if (reply.outcome == ReleaseOutcome::released) return std::string("released");
              return reply.outcome == ReleaseOutcome::not_held ? "not held" : reply.error.detail;
            }};
  }

  // A lease with a min_hold is renewed by adopt, which knows what was given back.
  Compared renew(StillServer& server, Asker& asker, Token token) {
    const std::string_view key = keys[asker.lease];
    const bool adopts = asker.min_hold > Millis(0);
    const bool renewed = leases_[asker.lease].renew(token, asker.ttl, now_);
    if (adopts) encode_adopt(server.script(), retention, {key, asker.token, asker.ttl});
    if (!adopts) encode_renew(server.script(), retention, {key, asker.token, asker.ttl}, true);
    return {asker.token + " renews", renewed ? "renewed" : "lost", [adopts](StillServer& at) {
              const Renewal reply = adopts ? decode_adopt(at.response()) : decode_renew(at.response());
              if (reply.outcome == RenewOutcome::renewed) return std::string("renewed");
              return reply.outcome == RenewOutcome::lost ? "lost" : reply.error.detail;
            }};
  }

  // Another program takes the key.
  Compared set(StillServer& server, std::size_t lease, Dice& dice) {
    const Millis ttl(1 + dice.one_of(100));
    leases_[lease].set(QueueServer::foreign, ttl, now_);
    server.add({"SET", keys[lease], "stranger", "NX", "PX", std::to_string(ttl.count())});
    return {"a stranger sets the key", "", [](StillServer&) { return std::string(); }};
  }

  // The reply, what the server has then, and what it has told the waiters.
  Compared with_state(StillServer& server, std::size_t which, Compared compared) {
    encode_inspect(server.script(), keys[which]);
    server.mark();
    QueueServer& lease = leases_[which];
    const Token holder = lease.holder(now_);
    std::string& text = compared.expected;
    text += holder == 0 ? "\n    free"
                        : "\n    held by " + (holder == QueueServer::foreign ? "" : askers_[holder - 1].token);
    if (holder != 0) text += " for " + ms(lease.remaining(now_));
    if (lease.given_back(now_)) text += ", given back";
    text += ", fence " + std::to_string(lease.fence()) + ", waiting:";
    for (const Token waiter : lease.waiting()) text += " " + askers_[waiter - 1].token;
    for (const QueueServer::Wake& wake : lease.wakes) {
      const Asker& asker = askers_[wake.token - 1];
      if (!asker.subscribed) continue;
      text += "\n    told: " + asker.token;
      if (wake.fence == 0) continue;
      text += " " + std::to_string(wake.fence) + " " + std::to_string(wake.time) + " " + std::string(keys[which]);
    }
    lease.wakes.clear();
    lease.turns.clear();
    compared.answered = [answered = std::move(compared.answered)](StillServer& at) {
      std::string real = answered(at);
      const Result<LeaseInfo> info = decode_inspect(at.response());
      if (!info.has_value()) return real + info.error().detail;
      const LeaseInfo& now = info.value();
      real += now.held ? "\n    held by " + now.label + " for " + ms(now.remaining) : "\n    free";
      if (now.given_back) real += ", given back";
      real += ", fence " + std::to_string(static_cast<std::uint64_t>(now.fence)) + ", waiting:";
      for (const QueuedWaiter& waiter : now.waiting) real += " " + waiter.label;
      for (const std::string& message : at.published()) real += "\n    told: " + message;
      return real;
    };
    return compared;
  }

  static constexpr Millis retention{5};
  std::array<QueueServer, keys.size()> leases_;
  std::vector<Asker> askers_;
  std::int64_t now_{beginning};
  bool begun_{false}, no_publish_{}, no_count_{};
};

TEST(ServerConformance, SimulatedQueueMatchesScripts) {
  AgainstServer<QueueModel>().run(5'000,
                                  {"busy", "granted", "lost", "not held", "queued", "released", "renewed", "too late"});
}

}  // namespace
}  // namespace redlease
