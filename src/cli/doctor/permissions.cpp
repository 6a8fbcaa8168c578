// The checks acl.*, which find out whether the user has the ACL rules that docs/acl.md lists. Each rule is tested with
// a harmless command, which names only keys that do not exist and creates none. A server answers NOPERM if the rule is
// missing.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "cli/base/glob.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::cli::doctor {
using namespace detail;
namespace {

using Kind = Reply::Kind;

struct Rule {
  std::string_view rule;     ///< the rule in the syntax of ACL SETUSER
  std::string_view command;  ///< the command that tests the rule; words_of() fills in its placeholders
  Kind result;               ///< the kind of reply that the command gets if it is allowed
};

constexpr Rule eval_rule{"+eval", "EVAL return(1) 0", Kind::integer};
constexpr Rule keys_rule{"~", "EVAL return(1) 4 K M Q W", Kind::integer};
constexpr std::array<Rule, 8> lease_rules{{
    eval_rule,
    {"+evalsha", "EVALSHA 0000000000000000000000000000000000000000 0", Kind::error},
    {"+time", "TIME", Kind::array},
    {"+get", "GET K", Kind::nil},
    {"+set", "SET K x XX PX 1000", Kind::nil},
    {"+del", "DEL K", Kind::integer},
    {"+pttl", "PTTL K", Kind::integer},
    {"+pexpire", "PEXPIRE K 1000", Kind::integer},
}};
// Leases work without these rules, but take more round trips, or leave the keys that the scripts store beside a lease
// on the server for longer.
constexpr std::array<Rule, 3> efficiency_rules{{
    {"+exists", "EXISTS K", Kind::integer},
    {"+getrange", "GETRANGE K 0 0", Kind::text},
    {"+pexpireat", "PEXPIREAT K 1000", Kind::integer},
}};
constexpr std::array<Rule, 2> share_rules{{
    {"+hmget", "HMGET K x", Kind::array},
    {"+hgetall", "HGETALL K", Kind::array},
}};
constexpr std::array<Rule, 11> queue_rules{{
    {"+ping", "PING", Kind::status},
    {"+zadd", "ZADD Q XX 1 x", Kind::integer},
    {"+zcard", "ZCARD Q", Kind::integer},
    {"+zpopmin", "ZPOPMIN Q", Kind::array},
    {"+zrange", "ZRANGE Q 0 0", Kind::array},
    {"+zrank", "ZRANK Q x", Kind::nil},
    {"+zrem", "ZREM Q x", Kind::integer},
    {"+zscore", "ZSCORE Q x", Kind::nil},
    {"+hget", "HGET W x", Kind::nil},
    {"+hset", "HSET W a b c", Kind::error},  // the last field lacks a value on purpose, so that nothing is written
    {"+hdel", "HDEL W x", Kind::integer},
}};
constexpr std::array<Rule, 3> wake_rules{{
    {"+publish", "PUBLISH C x", Kind::integer},
    {"+pubsub|numsub", "PUBSUB NUMSUB C", Kind::array},
    {"+unsubscribe", "UNSUBSCRIBE C", Kind::array},
}};
// SUBSCRIBE is tested separately, because a connection accepts no ordinary commands after it.
constexpr Rule subscribe_rule{"+subscribe", "SUBSCRIBE C", Kind::array};
constexpr std::array<Rule, 3> fenced_rules{{
    {"+hget", "HGET K x", Kind::nil},
    {"+hset", "HSET K a b c", Kind::error},
    {"+exists", "EXISTS K", Kind::integer},
}};
// ASKING affects the next command on the connection. It comes first here, so that the next command is CLUSTER SLOTS
// rather than one of a later check.
constexpr std::array<Rule, 2> cluster_rules{{
    {"+asking", "ASKING", Kind::status},
    {"+cluster|slots", "CLUSTER SLOTS", Kind::array},
}};
constexpr std::array<Rule, 1> name_rules{{{"+client|setname", "CLIENT SETNAME redlease-cli", Kind::status}}};

// Splits a rule's test command into words, and fills in the placeholders. K is the key of doctor's test lease, M, Q and
// W are the keys that the scripts store beside it, and C is a channel that nobody uses.
Words words_of(const Probe& probe, std::string_view command) {
  const std::string key = probe.scratch_key();
  const HelperNames names(key);
  const auto fill_in = [&](std::string_view word) -> std::string_view {
    if (word == "K") return key;
    if (word == "M") return names.meta();
    if (word == "Q") return names.queue();
    if (word == "W") return names.seen();
    if (word == "C") return "redlease:notify:doctor";
    return word;
  };
  Words words;
  while (!command.empty()) {
    const std::string_view word = command.substr(0, command.find(' '));
    command.remove_prefix(std::min(word.size() + 1, command.size()));
    words.emplace_back(fill_in(word));
  }
  return words;
}

enum class Allowed : std::uint8_t { yes, no, not_there, hung_up, unknown };

// Whether a server reports this error only after it has checked the ACL. Such an error shows that a command is allowed.
bool comes_after_acl_check(std::string_view word) {
  constexpr std::array<std::string_view, 13> states{"OOM",      "MISCONF",   "READONLY",   "LOADING",  "NOREPLICAS",
                                                    "MOVED",    "ASK",       "MASTERDOWN", "TRYAGAIN", "CLUSTERDOWN",
                                                    "NOSCRIPT", "CROSSSLOT", "WRONGTYPE"};
  return std::ranges::contains(states, word);
}

Allowed judged(const Rule& rule, const QueryResult& result) {
  const auto& reply = result.reply;
  if (!reply) return result.hung_up ? Allowed::hung_up : Allowed::unknown;
  if (reply->is_error()) {
    const auto word = reply->first_word();
    if (word == "NOPERM") return Allowed::no;
    if (comes_after_acl_check(word)) return Allowed::yes;
    if (word == "ERR") {
      // The test of HSET is malformed on purpose. For any other command, ERR means that the server does not have it.
      const bool is_expected = rule.result == Kind::error && rule.rule == "+hset";
      return is_expected ? Allowed::yes : Allowed::not_there;
    }
    return Allowed::unknown;
  }
  return reply->kind == rule.result ? Allowed::yes : Allowed::unknown;
}

// The ACL rules whose tests did not succeed, sorted by what happened instead.
struct RuleResults {
  std::vector<std::string> refused, not_there, hung_up, unknown;
  bool all_allowed() const { return !any_missing() && hung_up.empty() && unknown.empty(); }
  bool any_missing() const { return !refused.empty() || !not_there.empty(); }

  void add(const Rule& rule, const QueryResult& result) {
    switch (judged(rule, result)) {
      case Allowed::yes: break;
      case Allowed::no: refused.emplace_back(rule.rule); break;
      case Allowed::not_there: not_there.emplace_back(rule.rule); break;
      case Allowed::hung_up: hung_up.emplace_back(rule.rule); break;
      case Allowed::unknown: unknown.emplace_back(rule.rule); break;
    }
  }
};

// Tests all these rules in one round trip.
RuleResults ask(Probe& probe, std::span<const Rule> rules) {
  std::vector<Words> commands;
  for (const Rule& rule : rules) commands.push_back(words_of(probe, rule.command));
  const auto results = probe.ask_all(commands);
  RuleResults asked;
  for (std::size_t i = 0; i < rules.size(); ++i) asked.add(rules[i], results[i]);
  return asked;
}

bool contains(const std::vector<std::string>& rules, std::string_view rule) {
  return std::ranges::contains(rules, rule);
}

std::string grant(const Probe& probe, const std::vector<std::string>& rules) {
  return fmt::format("`ACL SETUSER {} {}`, then make it permanent (ACL SAVE, or the configuration file)",
                     probe.context().user(), fmt::join(rules, " "));
}

// Returns the verdict for rules of which some did not pass. Its status is `worst` if a command is known to be denied or
// missing, and otherwise `unknown`.
Verdict judged(const Probe& probe, const RuleResults& asked, Status worst, std::string_view risk) {
  if (!asked.refused.empty()) {
    return {worst, fmt::format("refused: {}", fmt::join(asked.refused, " ")), std::string(risk),
            grant(probe, asked.refused)};
  }
  if (!asked.not_there.empty()) {
    return {worst, fmt::format("not on this server: {}", fmt::join(asked.not_there, " ")), std::string(risk),
            "remove the rename-command lines for these commands from the server's configuration and restart it, or use "
            "a service that offers them"};
  }
  if (!asked.hung_up.empty()) {
    Verdict verdict =
        unknown(fmt::format("the connection was closed without a reply: {}", fmt::join(asked.hung_up, " ")));
    verdict.fix = "run doctor against the server itself, not a proxy that forwards only some commands";
    return verdict;
  }
  return unknown(fmt::format("no usable reply: {}", fmt::join(asked.unknown, " ")));
}

Verdict lease(Probe& probe) {
  constexpr std::string_view risk = "leases are refused (denied), or cannot be renewed or released";
  // Send one EVAL without keys and one with the keys of doctor's test lease. If only the second is refused, the keys
  // are the reason.
  constexpr std::array<Rule, 2> first{eval_rule, keys_rule};
  const RuleResults keys = ask(probe, first);
  if (keys.unknown.size() == first.size()) {
    probe.scripts_silent = true;
    return unknown("no reply to any script: see lease.cycle");
  }
  if (keys.refused == std::vector<std::string>{std::string(keys_rule.rule)}) {
    probe.keys_refused = true;
    const std::string& prefix = probe.context().prefix();
    std::string fix = grant(probe, {"~" + glob_escaped(prefix) + "*"}) + ", and run doctor again";
    if (prefix.empty()) fix = "use --prefix if this user is limited to keys with a prefix; otherwise " + fix;
    return fail(prefix.empty() ? "refused: keys of any name" : "refused: keys that begin with " + prefix,
                std::string(risk), std::move(fix));
  }
  const RuleResults asked = ask(probe, lease_rules);
  probe.may_lease = !asked.any_missing() && asked.unknown.empty();
  if (!asked.all_allowed()) return judged(probe, asked, Status::fail, risk);
  const RuleResults efficiency = ask(probe, efficiency_rules);
  if (efficiency.all_allowed()) return ok("everything that leases need is allowed");
  return judged(probe, efficiency, Status::warn, "leases are safe, but cost the server more time or memory");
}

// Whether it is pointless to test more commands, because the user may not access the keys or scripts get no reply.
bool cannot_test_commands(const Probe& probe) { return probe.keys_refused || probe.scripts_silent; }
Verdict see_lease() { return unknown("not tried: see acl.lease"); }

Verdict queue(Probe& probe) {
  if (cannot_test_commands(probe)) return see_lease();
  const RuleResults asked = ask(probe, queue_rules);
  probe.may_queue = !asked.any_missing() && asked.unknown.empty();
  if (asked.all_allowed()) return ok("everything that the wait queue needs is allowed");
  return judged(
      probe, asked, Status::warn,
      "waiters cannot queue, so they are served in no order, wait longer and cause more load; safety is not affected");
}

Verdict wake(Probe& probe) {
  if (probe.scripts_silent) return see_lease();
  RuleResults asked = ask(probe, wake_rules);
  asked.add(subscribe_rule, probe.ask_and_close(words_of(probe, subscribe_rule.command)));
  if (asked.all_allowed()) return ok("waiters can be woken");
  if (asked.refused == Words{"+unsubscribe"}) {
    return judged(
        probe, asked, Status::warn,
        "a waiter that fails to leave the queue closes the shared connection, and the others subscribe again");
  }
  // NOPERM may be about the command or about the channel. If PUBLISH or SUBSCRIBE passes, the channel is allowed, so we
  // suggest an ACL rule for the channel only if both commands are refused. Redis 6.0 has no rules for channels, and
  // would reject such a rule.
  const auto version = probe.info("redis_version");
  const bool has_channels = !version.value_or("").starts_with("6.0.");
  const bool channel = has_channels && contains(asked.refused, "+publish") && contains(asked.refused, "+subscribe");
  if (channel) asked.refused.emplace_back("&redlease:notify:*");
  Verdict verdict =
      judged(probe, asked, Status::warn,
             "waiters are not notified and have to poll, which delays a hand-over by up to several seconds");
  if (channel) verdict.fix += "; leave out &redlease:notify:* if this user may use all channels, as on Redis 6.0";
  return verdict;
}

// Tests the rules for a feature that not everybody uses. Missing rules are mentioned, but the status is still `ok`.
Verdict optional(Probe& probe, std::span<const Rule> rules, std::string_view yes, std::string_view no) {
  const RuleResults asked = ask(probe, rules);
  if (asked.all_allowed()) return ok(std::string(yes));
  if (!asked.any_missing()) return judged(probe, asked, Status::warn, "");
  Verdict verdict = judged(probe, asked, Status::ok, "");
  verdict.found = fmt::format("{} ({})", no, verdict.found);
  return verdict;
}

Verdict fenced(Probe& probe) {
  if (cannot_test_commands(probe)) return see_lease();
  return optional(probe, fenced_rules, "fenced_set is allowed",
                  "fenced_set is not allowed, which matters only where it is used");
}

Verdict shares(Probe& probe) {
  if (cannot_test_commands(probe)) return see_lease();
  return optional(probe, share_rules, "semaphores and readers are allowed",
                  "semaphores and readers are not allowed, which matters only where they are used");
}

Verdict cluster(Probe& probe) {
  const RuleResults asked = ask(probe, cluster_rules);
  if (asked.all_allowed()) return ok("leases can follow their slots to other nodes");
  Words risks;
  if (contains(asked.refused, "+asking"))
    risks.emplace_back("a lease can be lost while its slot moves to another node");
  // If the server has disabled a command, `refused` does not list it. The warning must name a risk in that case too.
  if (risks.empty() || contains(asked.refused, "+cluster|slots")) {
    risks.emplace_back(
        "clients cannot notice that a node belongs to another cluster, so a lease can have two holders, and they open "
        "many connections in an outage");
  }
  return judged(probe, asked, Status::warn, fmt::format("{}", fmt::join(risks, "; ")));
}

Verdict name(Probe& probe) {
  return optional(probe, name_rules, "connections have a name in CLIENT LIST",
                  "connections have no name in CLIENT LIST, and each leaves an entry in ACL LOG");
}

}  // namespace

std::span<const Check> permission_checks() {
  static constexpr std::array<Check, 6> checks{{{"acl.lease", lease},
                                                {"acl.queue", queue},
                                                {"acl.wake", wake},
                                                {"acl.shares", shares},
                                                {"acl.fenced_set", fenced},
                                                {"acl.name", name}}};
  return checks;
}

std::span<const Check> cluster_permission_checks() {
  static constexpr std::array<Check, 1> checks{{{"acl.cluster", cluster}}};
  return checks;
}

}  // namespace redlease::cli::doctor
