// Sends the same random requests to the simulated Redis and to a real one, whose clocks show the same time. Their
// replies, published messages and stored data must agree.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "framework/servers/all_scripts.hpp"
#include "framework/servers/server_comparison.hpp"
#include "redlease/detail/backend/quorum/quorum_commands.hpp"
#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/guarded_scripts.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/resp/server_errors.hpp"
#include "standalone.hpp"

namespace redlease::sim {
namespace {

using namespace detail;
using namespace testing_support;

// Returns a reply as text for the comparison. The wording of errors differs between Redis versions, so an error is
// described only by how the library classifies it.
std::string describe(const Reply& reply) {
  switch (reply.kind) {
    case Reply::Kind::nil: return "nil";
    case Reply::Kind::integer: return std::to_string(reply.integer);
    case Reply::Kind::text: return fmt::format("'{}'", reply.text);
    case Reply::Kind::status: return reply.text;
    case Reply::Kind::error:
      if (const std::optional<ScriptRefusal> refusal = script_refusal_in(reply))
        return fmt::format("refused, in line {}: {}", refusal->line,
                           static_cast<int>(classify_refusal(refusal->reason)));
      return fmt::format("error {}", static_cast<int>(classify_refusal(reply.text)));
    case Reply::Kind::array: break;
  }
  std::vector<std::string> elements;
  for (const Reply& element : elements_of(reply)) elements.push_back(describe(element));
  const bool lists_shares = !elements.empty() && elements.front().starts_with("['share'");
  if (lists_shares) std::ranges::sort(elements);  // a server may list the shares in any order
  return fmt::format("[{}]", fmt::join(elements, ", "));
}

template <class Value>
Value pick(Dice& dice, std::initializer_list<Value> values) {
  return values.begin()[dice.one_of(values.size())];
}

class RedisModel {
 public:
  explicit RedisModel(std::uint64_t seed) : seed_(seed) {
    simulated_.now = simulated_start_us;
    for (const Script& script : all_scripts) simulated_.redis.command({"SCRIPT", "LOAD", std::string(script.source())});
    for (const std::string& channel : channels()) out_.command({"SUBSCRIBE", channel});
    simulated_.request(listener, std::exchange(frame_, {}));
  }

  static std::vector<std::string> channels() {
    return {"redlease:notify:0", "redlease:notify:1", "redlease:notify:2", "redlease:notify:free:lease"};
  }

  ComparedStep step(FrozenClockServer& server, Dice dice) {
    pass_time(dice);
    server.move_clock(simulated_.now);
    const auto at_both = [&](std::initializer_list<std::string_view> words) {
      server.add(words);
      out_.command(words);
      simulated_.request(caller, std::exchange(frame_, {}));
    };
    const bool plain = seed_ % 4 == 0 && dice.chance(70), denied = dice.chance(10), full = dice.chance(4);
    const char* const rule = pick(dice, {"-publish", "-pubsub", "-set", "-pexpire", "-zadd", "-zrem", "-del"});
    if (denied) at_both({"ACL", "SETUSER", "default", rule});
    if (full) at_both({"CONFIG", "SET", "maxmemory", "1"});

    out_.by_text = dice.chance(2);
    if (plain) {
      encode_command(dice);
    } else {
      encode_script(dice);
    }
    ComparedStep compared;
    compared.asked = fmt::format("{} us {} {}: {}", simulated_.now - simulated_start_us, denied ? rule : "",
                                 full ? "OOM" : "", parse(frame_));
    compared.expected = forward(server);

    if (denied) at_both({"ACL", "SETUSER", "default", "+@all"});
    if (full) at_both({"CONFIG", "SET", "maxmemory", "0"});
    out_.command({"EVAL", dump_script, "6", key, names_.meta(), names_.queue(), names_.seen(), data_key, record_key});
    compared.expected += "\n    " + forward(server);
    server.mark();
    reader_.feed(simulated_.request(listener, ""));
    while (reader_.next() == ReplyReader::State::ready) compared.expected += "\n    " + reader_.reply().items[2].text;
    compared.answered = [](FrozenClockServer& real) {
      std::string text = describe(real.reply());
      text += "\n    " + describe(real.reply());
      for (const std::string& message : real.published()) text += "\n    " + message;
      return text;
    };
    return compared;
  }

 private:
  static constexpr ClientId caller = 1, listener = 2;
  static constexpr std::string_view key = "lease", data_key = "data", record_key = "record";
  static constexpr std::array data_keys{data_key};
  // Of the last key, which is a write's record, only the expiry is compared. The simulation encodes it in its own way.
  static constexpr std::string_view dump_script = R"lua(
    local all = {}
    for i, key in ipairs(KEYS) do
      local value = redis.pcall('GET', key)
      if type(value) == 'table' then value = redis.pcall('ZRANGE', key, 0, -1, 'WITHSCORES') end
      if value and value.err then
        value = {}
        local fields = redis.call('HGETALL', key)
        for k = 1, #fields, 2 do value[#value + 1] = fields[k] .. '=' .. fields[k + 1] end
        table.sort(value)
      end
      all[i] = {redis.call('PTTL', key), i < #KEYS and value}
    end
    return all)lua";
  static constexpr Millis ttl{50}, lifetime{200}, retention{100};

  std::string parse(std::string_view bytes) {
    reader_.feed(bytes);
    return reader_.next() == ReplyReader::State::ready ? describe(reader_.reply()) : "nothing";
  }

  std::string forward(FrozenClockServer& server) {
    server.forward(frame_);
    const std::string request = std::exchange(frame_, {});
    // The request is sent in two parts, to test that the simulated server handles incomplete commands.
    const std::size_t cut = seed_ % request.size();
    simulated_.request(caller, request.substr(0, cut));
    return parse(simulated_.request(caller, request.substr(cut)));
  }

  // Moves the simulated clock. Some steps equal a ttl or another lifetime, or miss it narrowly, to test what happens
  // around an expiry. Occasionally the clock goes backwards.
  void pass_time(Dice& dice) {
    int micros = dice.chance(70) ? static_cast<int>(dice.one_of(5'000)) : pick(dice, {0, 50'000, 100'000, 200'000});
    if (dice.chance(50)) micros += pick(dice, {-1'000, -1, 1, 999, 1'000, 1'001});
    simulated_.now += dice.chance(3) ? -micros : micros;
  }

  void encode_script(Dice& dice) {
    const std::uint64_t number = dice.one_of(4);
    const std::string channel = std::to_string(number);
    constexpr std::array shares{"+r", "+1/2", "+1/3", "+2/3", ""};
    const std::string token =
        seed_ % 4 == 2 ? fmt::format("{:016}.{:032}{}", 0, number, shares[(seed_ + number) % shares.size()]) : channel;
    const Deadline deadline{};
    connection_.clock.on_sample(deadline, deadline, simulated_.now - (dice.chance(8) ? 10'000'000 : 0));
    const FencingToken fence{pick<std::uint64_t>(dice, {0, 5, 1'887'436'800'100'000, 1'887'436'900'000'001})};
    const auto min_hold = dice.chance(25) ? std::optional(ttl) : std::nullopt;
    const bool flag = dice.chance(50);
    AcquireRequest request{.key = key, .token = token, .ttl = ttl, .holder = "host:1"};
    const std::string entry = QueueEntry::make(token, request, lifetime, channel);
    if (dice.chance(5)) request.floor = fence;
    using Action = QueueRequest::Action;
    const QueueRequest queue{
        pick(dice, {Action::try_once, Action::join, Action::join, Action::join_and_probe, Action::leave}), entry,
        flag ? 0 : simulated_start_us, lifetime, dice.chance(80) ? std::string_view(channel) : "-"};
    ScriptKind kind = pick(dice, {ScriptKind::uncontended, ScriptKind::queue, ScriptKind::queue, ScriptKind::shares});
    if (is_share_token(token)) kind = dice.chance(25) ? ScriptKind::uncontended_share : ScriptKind::shares;

    if (seed_ % 4 == 1) {
      switch (dice.one_of(6)) {
        case 0: return encode_quorum_raise(out_, key, token, fence);
        case 1: return encode_quorum_renew(out_, retention, {key, token, ttl, flag}, {}, {fence, deadline}, deadline);
        case 2:
          return encode_quorum_release(
              out_, retention, {std::string(key), token, flag ? Deadline::min() : Deadline::max(), true, min_hold});
        case 3:
          return encode_quorum_break(out_, retention, key, flag ? BreakMode::force : BreakMode::leases_only, deadline);
        default:
          return encode_quorum_acquire(out_, retention, request, deadline,
                                       simulated_.now + pick(dice, {-10'001, 0, 10'001}));
      }
    }
    switch (dice.one_of(25)) {
      case 0: return encode_renew(out_, retention, {key, token, ttl});
      case 1: return out_.script(Scripts::exclusive_adopt, 2, {key, names_.meta(), channel, "50", "100"});
      case 2: return encode_break(out_, retention, key, flag ? BreakMode::force : BreakMode::leases_only, {}, deadline);
      case 3:
        // Shares are not inspected, because their order varies.
        if (seed_ % 4 == 2) return encode_break(out_, retention, key, BreakMode::leases_only, fence, deadline);
        return encode_inspect(out_, key, flag ? InspectScope::holders : InspectScope::all);
      case 4: {
        const std::string_view resource = seed_ % 4 == 0 ? key : "resource";
        if (flag) return encode_fenced_set(out_, resource, token, fence, {"writer", ttl.count()});
        return encode_fenced_get(out_, resource, to_integer(fence) % 2 == 0 ? std::optional(fence) : std::nullopt);
      }
      case 5:
        if (flag) return out_.script(Scripts::keep_meta, 1, {names_.meta(), "250"});
        return out_.script(is_share_token(token) ? Scripts::shares_free : Scripts::exclusive_free, 1, {key, token});
      case 6: return encode_touch(out_, seed_ % 4 == 0 ? "missing" : key, token);
      case 7: return encode_release(out_, kind, retention, {.key = key, .token = token, .fence = fence});
      case 8:
      case 9: return encode_release(out_, kind, retention, {key, token, ReleaseKind::release, min_hold, entry});
      case 10: return encode_touch(out_, record_key, {});
      case 11: return encode_read(dice, token);
      case 12:
      case 13:
      case 14: return encode_write(dice, {key, token, ReleaseKind::hand_over, min_hold});
      default: break;
    }
    ReadWithAcquire read{read_of_data(dice)};
    if (dice.chance(30)) request.read = &read;
    encode_acquire(out_, kind, retention, request, deadline, queue);
  }

  static GuardedRequest read_of_data(Dice& dice) {
    static constexpr std::array<std::string_view, 3> get{"2", "GET", data_key}, get_hash{"2", "HGETALL", data_key};
    return {.keys = data_keys,
            .words = dice.chance(80) ? get : get_hash,
            .command_count = 1,
            .watched_count = dice.one_of(2),
            .own_key = "absent"};
  }

  static GuardedLease lease_of(Dice& dice, std::string_view token) {
    return {key, token, FencingToken{dice.chance(70) ? 0U : 5U}};
  }

  // A random token seldom holds the lease, so half of the reads and writes check none, and get to their commands.
  void encode_read(Dice& dice, std::string_view token) {
    const GuardedLease lease = lease_of(dice, token);
    GuardedRequest request = read_of_data(dice);
    request.leases = {&lease, dice.one_of(2)};
    encode_guarded(out_, request, retention);
  }

  // All writes share one record, so some are repeats.
  void encode_write(Dice& dice, const ReleaseRequest& release) {
    const GuardedLease lease = lease_of(dice, release.token);
    // The reply to the last command may be too large for the connection.
    const std::string value = dice.chance(3) ? std::string(min_bulk_size, 'x') : pick(dice, {"1", "x"});
    const std::array<std::string_view, 7> words{"3",     "APPEND", data_key, value, "2", pick(dice, {"INCR", "GET"}),
                                                data_key};
    GuardedWrite write{.deadline = Millis(simulated_.now / 1'000 + pick(dice, {-1, 0, 50, 30'000}))};
    const GuardedRequest request{.leases = {&lease, dice.one_of(2)},
                                 .keys = data_keys,
                                 .words = words,
                                 .command_count = 2,
                                 .watched_count = dice.chance(35) ? 1U : 0U,
                                 .own_key = record_key,
                                 .write = &write};
    if (!request.leases.empty() && dice.chance(70)) write.releases = {&release};
    encode_guarded(out_, request, retention);
  }

  // Encodes a random plain command. It uses the lease's own keys, so that later scripts also find foreign values and
  // wrong types there.
  void encode_command(Dice& dice) {
    const std::string_view name = pick(dice, {key, names_.queue(), names_.seen()});
    const std::string_view word = pick(dice, {"0", "1", "2"}), number = pick(dice, {"-1", "0", "1", "50", "x"});
    switch (dice.one_of(12)) {
      case 0: return out_.command({"SET", name, word, pick(dice, {"NX", "XX"}), "PX", number});
      case 1: return out_.command({"SET", name, word, pick(dice, {"XX", "KEEPTTL"})});
      case 2: return out_.command({"PEXPIRE", name, number});
      case 3: return out_.command({"HSET", name, word, number});
      case 4: return out_.command({"ZADD", name, number, word});
      case 5: return out_.command({"ZRANGE", name, pick(dice, {"-5", "-1", "0", "1"}), pick(dice, {"-2", "0", "9"})});
      case 6: return out_.command({"KEYS", "l?a*se"});
      case 7:
      case 8:
        return out_.command(
            {pick(dice, {"APPEND", "HGET", "HMGET", "HDEL", "HEXISTS", "ZREM", "ZRANK", "ZSCORE"}), name, word});
      default: return out_.command({pick(dice, {"GET", "DEL", "EXISTS", "INCR", "PERSIST", "ZCARD", "ZPOPMIN"}), name});
    }
  }

  // The seed modulo 4 selects the kind of requests. The value 0 mixes scripts with plain commands, 1 uses a quorum's
  // scripts, 2 includes shares, and 3 uses only exclusive leases.
  const std::uint64_t seed_;
  const HelperNames names_{key};
  Standalone simulated_;
  std::string frame_;
  ConnectionState connection_;
  Encoder out_{frame_, connection_};
  ReplyReader reader_;
};

TEST(ServerConformance, SimulatedServerMatchesRealOneOnRandomRequests) {
  ServerComparison<RedisModel>().run(
      600, {"['busy'", "['done'", "['touched'", "['too_old'", "['expired'", "['failed'", "['gone'", "['granted'",
            "['late'", "['queued'", "['released'", "['taken'", "OK", "error", "nil", "refused"});
}

}  // namespace
}  // namespace redlease::sim
