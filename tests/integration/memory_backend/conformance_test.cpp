// Checks that the `memory:` backend behaves like the Lua scripts on a real server. Both get the same random sequences
// of calls, and each call must have the same outcome and leave the same state.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "framework/clients/blocking_waiter.hpp"
#include "framework/servers/server_comparison.hpp"
#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/replies.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

constexpr Millis default_retention{600'000};

constexpr std::array<std::string_view, 2> names{"lease", "lease or resource"};

Cancellation generous_timeout() { return {deadline_in(Millis(60'000)), {}}; }

// Describes each fence of a name by comparing it with the previous one. The memory backend and the server derive their
// fences from different clocks, so only the order of the fences can be compared, and not their values.
class Fences {
 public:
  std::string text_of(FencingToken fence) {
    const auto number = static_cast<std::uint64_t>(fence), before = std::exchange(latest_, number);
    return number > before ? "a new fence" : number == before ? "the same fence" : "an old fence";
  }

 private:
  std::uint64_t latest_{0};
};

// The model for ServerComparison. Each step makes a random call to the memory backend, and queues the same request for
// the server.
class MemoryModel {
 public:
  explicit MemoryModel(std::uint64_t seed) : has_shares_(seed % 2 == 1) {
    Dice dice(~seed);
    for (std::size_t i = 0; i < contenders_.size(); ++i) {
      Contender& contender = contenders_[i];
      contender.label = "contender" + std::to_string(i);
      contender.name = seed % 2 == 0 ? i / 3 : 0;
      contender.ttl = random_duration(dice, 30);
      if (has_shares_ && dice.chance(80)) {
        contender.share = random_share(dice);
      } else if (dice.chance(30)) {
        contender.min_hold = random_duration(dice, 30);
      }
      begin(contender);
    }
  }

  static std::vector<std::string> channels() { return {"redlease:notify:all"}; }

  ComparedStep step(FrozenClockServer& server, Dice dice) {
    pass(Millis(10 + 10 * dice.one_of(dice.chance(20) ? 60 : 4)));
    server.move_clock(now_);
    Contender* contender = &contenders_[dice.one_of(contenders_.size())];
    std::uint64_t what = dice.one_of(100);
    // If the first waiter could have the lease now, it makes the next request, as a real waiter does when the lease
    // ends. Another call could give different results, because a server hands an expired lease over only when somebody
    // asks for it, while the memory backend also does so in other calls.
    const Result<LeaseInfo> info = backend_.inspect(names[contender->name], generous_timeout());
    if (info.has_value() && first_waiter_fits(info.value())) {
      const std::string& first = info.value().waiting.front().label;
      contender = &*std::ranges::find(contenders_, first, &Contender::label);
      what = 30;
    }
    ComparedStep compared = what < 25   ? acquire(server, *contender)
                            : what < 55 ? ask(server, *contender, what < 50 ? QueueMode::queue : QueueMode::last)
                            : what < 75 ? release(server, *contender)
                            : what < 90 ? renew(server, *contender, dice.chance(50))
                            : what < 95 || contender->name == 0 ? break_lease(server, names[contender->name])
                                                                : write(server, dice);
    compared.asked = std::to_string((now_ - simulated_start_us) / 1'000) + " ms: " + compared.asked;
    if (contender->name == 1) compared = with_value(server, std::move(compared));
    return with_state(server, contender->name, std::move(compared));
  }

 private:
  struct Contender {
    std::string label, token, entry;
    std::size_t name{};
    Share share{};
    Millis ttl{}, min_hold{};
    std::int64_t arrival{};
    // This is true once the contender's wait has ended, with or without the lease.
    bool served{false};
    std::unique_ptr<BlockingWaiter> waits;
  };

  static constexpr Millis lifetime{1'000'000};

  // Returns a random duration of 5 ms, 15 ms, 25 ms and so on. All calls happen at multiples of 10 ms, so nothing
  // expires at the very moment of a call. That matters because a server keeps a key for up to 1 ms longer than the
  // memory backend does.
  static Millis random_duration(Dice& dice, std::uint64_t maximum) { return Millis(5 + 10 * dice.one_of(maximum)); }
  static Share random_share(Dice& dice) {
    if (dice.chance(25)) return {Share::Kind::reader, 1, Share::max_limit};
    return {Share::Kind::semaphore, dice.chance(25) ? 2U : 1U, static_cast<std::uint32_t>(2 + dice.one_of(3))};
  }

  static bool first_waiter_fits(const LeaseInfo& info) {
    if (info.waiting.empty()) return false;
    Share all = info.waiting.front().share;
    for (const LeaseInfo::Holder& each : info.holders) {
      if (each.share.kind != all.kind) return false;
      all.permits += each.share.permits;
      all.limit = std::min(all.limit, each.share.limit);
    }
    return all.permits <= all.limit;
  }

  void pass(Millis time) {
    clock_->advance(time);
    now_ += time.count() * 1'000;
  }

  AcquireRequest request_of(const Contender& contender) const {
    return {.key = names[contender.name],
            .token = contender.token,
            .ttl = std::max(contender.ttl, contender.min_hold),
            .holder = "host:1",
            .label = contender.label};
  }
  // Gives the contender a new waiter, with a new owner token.
  void begin(Contender& contender) {
    contender.waits = std::make_unique<BlockingWaiter>(backend_, request_of(contender), contender.share);
    contender.token = contender.waits->token().str();
    contender.arrival = 0;
    contender.served = false;
    contender.entry.clear();
  }

  static std::string text_of(const Acquisition& reply) {
    if (const auto* granted = std::get_if<Granted>(&reply)) return fmt::format("granted, slot {}", granted->slot);
    return std::holds_alternative<Busy>(reply) ? "busy" : "refused";
  }
  static std::string explained(const Acquisition& reply) {
    const auto* busy = std::get_if<Busy>(&reply);
    if (busy == nullptr || busy->shares == 0) return text_of(reply);
    return fmt::format("busy, {} hold {} of {} by {}, for {}", busy->shares, busy->permits_held, busy->limit,
                       busy->holder, ms(busy->remaining));
  }
  static std::string text_of(const WaitReply& reply) {
    return reply.position ? text_of(*reply.position) : text_of(reply.outcome);
  }
  static std::string text_of(const QueuePosition& position) {
    return "queued, behind " + std::to_string(position.ahead) + ", busy for " + ms(position.remaining);
  }

  // The library may choose a script by the previous reply, but this test sends all requests before it reads any reply.
  // So it always uses the script that can handle every state that may occur in the sequence.
  ScriptKind script_kind() const { return has_shares_ ? ScriptKind::shares : ScriptKind::queue; }
  void add_acquire(FrozenClockServer& server, const Contender& contender, const QueueRequest& queue) {
    encode_acquire(server.script(), script_kind(), default_retention, request_of(contender),
                   FrozenClockServer::deadline, queue);
  }

  ComparedStep acquire(FrozenClockServer& server, Contender& contender) {
    add_acquire(server, contender, {});
    return {contender.label + " tries", explained(backend_.acquire(request_of(contender), generous_timeout())),
            [token = contender.token](FrozenClockServer& at) {
              return explained(decode_acquire(at.response(), token).outcome);
            }};
  }

  ComparedStep ask(FrozenClockServer& server, Contender& contender, QueueMode how) {
    if (contender.served) begin(contender);
    const WaitReply reply = contender.waits->request(how, lifetime, generous_timeout());
    contender.entry = QueueEntry::make(contender.token, request_of(contender), lifetime, "all");
    const auto action = how == QueueMode::last ? QueueRequest::Action::leave : QueueRequest::Action::join;
    add_acquire(server, contender, {action, contender.entry, contender.arrival, lifetime, "all"});
    contender.served = !reply.position;
    if (!contender.served && contender.arrival == 0) contender.arrival = now_;
    return {contender.label + (how == QueueMode::last ? " asks for the last time" : " asks for a place"),
            text_of(reply), [token = contender.token](FrozenClockServer& at) {
              const AcquireReply real = decode_acquire(at.response(), token);
              return real.position ? text_of(*real.position) : text_of(real.outcome);
            }};
  }

  static std::string text_of(const Released& reply) {
    if (reply.outcome == ReleaseOutcome::released) return "released";
    return reply.cause == LossCause::gone ? "not held, gone" : "not held, taken";
  }
  ComparedStep release(FrozenClockServer& server, Contender& contender) {
    std::optional<Millis> min_hold;
    if (contender.min_hold > Millis(0)) min_hold = contender.min_hold;
    const std::string token = contender.token, entry = contender.entry;
    const std::string_view name = names[contender.name];
    const Released reply = contender.arrival != 0 && !min_hold ? contender.waits->leave(generous_timeout())
                           : min_hold ? backend_.release_after(name, contender.token, *min_hold, generous_timeout())
                                      : backend_.release(name, contender.token, generous_timeout());
    begin(contender);

    // Only queue/release.lua supports min_hold, and it leaves shares to shares/release.lua. So if there may be shares,
    // we send both scripts. The second is left out if the key must remain for its min_hold.
    const Result<LeaseInfo> info = backend_.inspect(name, generous_timeout());
    const bool remains = info.has_value() && info.value().released;
    const bool sends_both = has_shares_ && min_hold && !remains;
    const ReleaseRequest request{name, token, ReleaseKind::release, min_hold, entry};
    encode_release(server.script(), min_hold ? ScriptKind::queue : script_kind(), default_retention, request);
    if (sends_both) encode_release(server.script(), ScriptKind::shares, default_retention, request);
    const auto answered = [sends_both](FrozenClockServer& at) {
      Response first = at.response();
      if (!sends_both) return text_of(decode_release(first, ReleaseKind::release));
      Response& second = at.response();
      return text_of(
          decode_release(next_release_script(ScriptKind::queue, first) ? second : first, ReleaseKind::release));
    };
    return {contender.label + " releases" + (min_hold ? ", with a min_hold of " + ms(min_hold) : ""), text_of(reply),
            answered};
  }

  // Describes a renewal's outcome. With `is_vague`, the text leaves out the cause of a loss. The renewal script does
  // not look at other holders' shares, so the server may reply `taken` although all of them have expired.
  static std::string text_of(const Renewal& reply, bool is_vague) {
    if (reply.outcome == RenewOutcome::renewed) return "renewed";
    if (is_vague) return "lost";
    return reply.cause == LossCause::gone ? "lost, gone" : "lost, taken";
  }
  // Renews or adopts the contender's lease. A lease with a min_hold is always renewed by the adopt script, because its
  // key remains after a release, and the ordinary renewal script cannot see that it was released.
  ComparedStep renew(FrozenClockServer& server, Contender& contender, bool adopts) {
    // Shares have no adopt script. Adopting one only extends `meta` and then renews it, so we send a plain renewal.
    adopts = (adopts || contender.min_hold > Millis(0)) && contender.share.kind == Share::Kind::exclusive;
    const std::string_view name = names[contender.name];
    const bool vague = has_shares_ && contender.share.kind == Share::Kind::exclusive;
    if (adopts) encode_adopt(server.script(), default_retention, {name, contender.token, contender.ttl});
    if (!adopts) encode_renew(server.script(), default_retention, {name, contender.token, contender.ttl});
    const Renewal reply = adopts ? backend_.adopt(name, contender.token, contender.ttl, generous_timeout())
                                 : backend_.renew(name, contender.token, contender.ttl, generous_timeout());
    return {contender.label + (adopts ? " adopts" : " renews"), text_of(reply, vague),
            [adopts, vague](FrozenClockServer& at) {
              return text_of(adopts ? decode_adopt(at.response()) : decode_renew(at.response()), vague);
            }};
  }

  static std::string text_of(const Result<bool>& reply) {
    return !reply.has_value() ? "refused" : reply.value() ? "broken" : "nothing to break";
  }
  ComparedStep break_lease(FrozenClockServer& server, std::string_view name) {
    encode_break(server.script(), default_retention, name, BreakMode::force, std::nullopt, Deadline::max());
    return {"somebody breaks " + std::string(name), text_of(backend_.break_lease(name, generous_timeout())),
            [](FrozenClockServer& at) { return text_of(decode_break(at.response())); }};
  }

  static std::string text_of(const Result<Unit>& reply) {
    if (reply.has_value()) return "written";
    if (reply.error().code != Errc::lost) return "refused";
    return "not written, " + std::to_string(to_integer(reply.error().highest_fence));
  }
  ComparedStep write(FrozenClockServer& server, Dice& dice) {
    const FencingToken fence{1 + dice.one_of(5)};
    const std::string value = "value " + std::to_string(dice.one_of(100));
    encode_fenced_set(server.script(), names[1], value, fence, next_write_id());
    return {"somebody writes with fence " + std::to_string(static_cast<std::uint64_t>(fence)),
            text_of(backend_.fenced_set(names[1], value, fence, generous_timeout())),
            [](FrozenClockServer& at) { return text_of(decode_fenced_set(at.response())); }};
  }

  static std::string text_of(const Result<std::optional<std::string>>& reply) {
    if (!reply.has_value()) return "\n    no fenced value";
    return "\n    " + reply.value().value_or("nothing to read");
  }
  ComparedStep with_value(FrozenClockServer& server, ComparedStep compared) {
    encode_fenced_get(server.script(), names[1], std::nullopt);
    compared.expected += text_of(backend_.fenced_get(names[1], generous_timeout()));
    compared.answered = [answered = std::move(compared.answered)](FrozenClockServer& at) {
      std::string real = answered(at);
      return real + text_of(decode_fenced_get(at.response(), /*stores_fence=*/false));
    };
    return compared;
  }

  static std::string text_of(const Result<LeaseInfo>& reply, Fences& fences) {
    if (!reply.has_value()) return "\n    no lease";
    const LeaseInfo& info = reply.value();
    std::string text =
        info.held ? "\n    held for " + ms(info.remaining) + (info.released ? ", released" : "") : "\n    free";
    for (const LeaseInfo::Holder& each : info.holders) {
      text += fmt::format(" [{}: {} of {}, slot {}, for {}, since {}{}]", each.label, each.share.permits,
                          each.share.limit, each.slot ? std::to_string(*each.slot) : "none", ms(each.remaining),
                          ms(each.held_for), each.fence == info.fence ? ", last grant" : "");
    }
    text += ", " + fences.text_of(info.fence) + ", waiting:";
    for (const LeaseInfo::Waiter& waiter : info.waiting) text += " " + waiter.label + " for " + ms(waiter.waited);
    return text;
  }
  ComparedStep with_state(FrozenClockServer& server, std::size_t which, ComparedStep compared) {
    encode_inspect(server.script(), names[which]);
    compared.expected += text_of(backend_.inspect(names[which], generous_timeout()), fences_[which]);
    compared.answered = [answered = std::move(compared.answered), fences = at_server_, which](FrozenClockServer& at) {
      std::string real = answered(at);
      return real + text_of(decode_inspect(at.response()), (*fences)[which]);
    };
    return compared;
  }

  const bool has_shares_;
  std::unique_ptr<ManualClock> clock_{std::make_unique<ManualClock>()};
  BlockingBackend backend_{"memory:", {.clock = clock_.get()}};
  std::array<Contender, 5> contenders_;
  std::array<Fences, names.size()> fences_;
  std::shared_ptr<std::array<Fences, names.size()>> at_server_{std::make_shared<std::array<Fences, names.size()>>()};
  std::int64_t now_{simulated_start_us};
};

TEST(ServerConformance, TheMemoryBackendKeepsTheRulesOfAServer) {
  ServerComparison<MemoryModel>().run(2'000, {"broken", "busy", "granted", "lost", "not held", "nothing to break",
                                              "queued", "refused", "released", "renewed", "written"});
}

}  // namespace
}  // namespace redlease
