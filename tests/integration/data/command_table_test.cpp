// Tests check_command() and its table: against all that the test server says of its commands, and without a server for
// the refusals and for the commands that the test server may lack.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <iomanip>
#include <map>
#include <ranges>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "framework/contains.hpp"
#include "framework/servers/raw_client.hpp"
#include "redlease/detail/data/command_check.hpp"
#include "redlease/detail/data/command_table.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
// Other files of a unity build have helpers with the same names.
namespace command_table_test {
namespace {

using Words = std::vector<std::string>;
using Effect = detail::CheckedCommand::Effect;

constexpr bool in_cluster = true;

// Splits the text at its spaces. An empty word is written as "".
Words split(const std::string& text) {
  std::istringstream stream(text);
  Words words;
  for (std::string word; stream >> std::quoted(word);) words.push_back(word);
  return words;
}

struct Verdict : detail::CheckedCommand {
  Words keys;
};

Verdict check(const Words& command, bool cluster = false) {
  std::vector<std::string_view> keys;
  const detail::CheckedCommand checked = detail::check_command(command, cluster, keys);
  return {checked, Words(keys.begin(), keys.end())};
}

Verdict check(const char* text, bool cluster = false) { return check(split(text), cluster); }

void expect_accepted(const char* text, Effect effect, const char* keys, bool cluster = false) {
  const Verdict verdict = check(text, cluster);
  EXPECT_EQ(verdict.mistake, "") << text;
  EXPECT_EQ(verdict.question, "") << text;
  EXPECT_EQ(verdict.effect, effect) << text;
  EXPECT_EQ(verdict.keys, split(keys)) << text;
}

// A command or a subcommand in the reply to COMMAND.
struct ServerCommand {
  explicit ServerCommand(const RawReply& reply)
      : name(reply.elements.at(0).text),
        arity(static_cast<int>(reply.elements.at(1).integer)),
        has_key(reply.elements.at(3).integer > 0) {
    for (const RawReply& flag : reply.elements.at(2).elements) flags.insert(flag.text);
  }

  bool is(const char* flag) const { return flags.contains(flag); }
  bool is_for_data() const { return (has_key || is("write") || is("readonly")) && !is("admin") && !is("noscript"); }
  // Returns the command's name, followed by as many words as it takes to have `count` in all.
  Words with_words(std::size_t count) const {
    std::string spaced = name;
    std::ranges::replace(spaced, '|', ' ');
    Words words = split(spaced);
    while (words.size() < count) words.push_back("word" + std::to_string(words.size()));
    return words;
  }
  Words shortest() const { return with_words(detail::min_words_of(arity)); }
  // Returns the table's entry for this very command, unless that is refused. Redis 6 does not describe subcommands, so
  // what it says of their parents cannot be compared.
  const detail::CommandFacts* comparable_facts() const {
    const detail::CommandFacts* const facts = detail::facts_of(with_words(0));
    if (facts == nullptr) return nullptr;
    return facts->use == detail::CommandUse::reads || facts->use == detail::CommandUse::writes ? facts : nullptr;
  }
  bool is_known_to_block() const {
    const detail::CommandFacts* const facts = detail::facts_of(with_words(0));
    return facts != nullptr && facts->use == detail::CommandUse::blocks;
  }

  std::string name;
  int arity;
  bool has_key;
  std::set<std::string> flags;
};

class CommandTable : public ::testing::Test {
 protected:
  // A command that has subcommands is replaced by those.
  std::vector<ServerCommand> server_commands() {
    constexpr std::size_t subcommands_at = 9;
    std::vector<ServerCommand> all;
    for (const RawReply& entry : data.command({"COMMAND"}).elements) {
      if (entry.elements.size() > subcommands_at && !entry.elements[subcommands_at].elements.empty()) {
        for (const RawReply& subcommand : entry.elements[subcommands_at].elements) all.emplace_back(subcommand);
      } else {
        all.emplace_back(entry);
      }
    }
    // Redis 6 lists these two only to notice HTTP requests.
    std::erase_if(all, [](const ServerCommand& each) { return each.name == "post" || each.name == "host:"; });
    return all;
  }

  void expect_same_keys(const Words& command) {
    Words question{"COMMAND", "GETKEYS"};
    question.append_range(command);
    std::multiset<std::string> expected;
    for (const RawReply& key : data.command(question).elements) expected.insert(key.text);
    const Verdict verdict = check(command);
    SCOPED_TRACE(::testing::PrintToString(command));
    EXPECT_EQ(verdict.mistake, "");
    // Redis 6 lists the destination of ZUNIONSTORE last.
    EXPECT_EQ(std::multiset(std::from_range, verdict.keys), expected);
  }

  bool is_redis_6() { return data.info("redis_version").starts_with("6."); }

  RedisServer server;
  RawClient data{server.unix_url()};
};

TEST_F(CommandTable, HasEachCommandForData) {
  const bool describes_subcommands = !is_redis_6();
  int compared = 0;
  for (const ServerCommand& command : server_commands()) {
    if (!command.is_for_data() || command.is_known_to_block()) continue;
    const detail::CommandFacts* const facts = detail::facts_of(command.with_words(0));
    const bool is_parent = facts != nullptr && facts->use == detail::CommandUse::parent;
    EXPECT_TRUE(command.comparable_facts() != nullptr || (is_parent && !describes_subcommands)) << command.name;
    ++compared;
  }
  EXPECT_GT(compared, 140);
}

TEST_F(CommandTable, KnownCommandsNeedAsManyWordsAsTheServerSays) {
  // The script asks Redis 6 about every command, so it does not matter that some have other options there.
  const bool is_always_asked = is_redis_6();
  int compared = 0;
  for (const ServerCommand& command : server_commands()) {
    const detail::CommandFacts* const facts = command.comparable_facts();
    // A module that does not declare an arity counts the words itself.
    if (facts == nullptr || (command.is("module") && command.arity == -1)) continue;
    const std::size_t needed = detail::min_words_of(command.arity);
    EXPECT_LE(detail::min_words_of(facts->arity), needed) << command.name;
    ++compared;
    if (is_always_asked) continue;
    for (std::size_t words = 1; words <= needed + 3; ++words) {
      if (detail::arity_allows(command.arity, words)) {
        EXPECT_TRUE(detail::arity_allows(facts->arity, words)) << command.name << " with " << words;
      } else {
        EXPECT_FALSE(facts->is_surely_accepted(words)) << command.name << " with " << words;
      }
    }
  }
  EXPECT_GT(compared, 140);
}

TEST_F(CommandTable, CommandsReadOrWriteAsTheServerSays) {
  int compared = 0;
  for (const ServerCommand& command : server_commands()) {
    if (command.comparable_facts() == nullptr || !(command.is("write") || command.is("readonly"))) continue;
    EXPECT_EQ(check(command.shortest()).effect, command.is("write") ? Effect::writes : Effect::reads) << command.name;
    ++compared;
  }
  EXPECT_GT(compared, 140);
}

TEST_F(CommandTable, WhatTheServerBarsFromScriptsIsRefusedOrLeftToIt) {
  int compared = 0;
  for (const ServerCommand& command : server_commands()) {
    if (!command.is("noscript")) continue;
    const Verdict verdict = check(command.shortest());
    EXPECT_TRUE(contains(verdict.mistake, "cannot be guarded") || !verdict.question.empty()) << command.name;
    ++compared;
  }
  EXPECT_GT(compared, 25);
}

TEST_F(CommandTable, WhatTheServerRunsInScriptsIsNotBarred) {
  // These would do nothing in a script, or harm its record.
  const std::set<std::string> useless{"asking", "readonly", "readwrite", "select", "wait", "waitaof"};
  int compared = 0;
  for (const ServerCommand& command : server_commands()) {
    if (command.is("noscript") || useless.contains(command.name) || command.is_known_to_block()) continue;
    // CLIENT and its like are barred as a whole, although a script may ask for their HELP.
    if (command.name.contains('|') && !command.is_for_data()) continue;
    EXPECT_FALSE(contains(check(command.shortest()).mistake, "cannot be guarded"));
    ++compared;
  }
  EXPECT_GT(compared, 140);
}

TEST_F(CommandTable, WhatBlocksIsRefused) {
  if (is_redis_6()) GTEST_SKIP() << "Redis 6 does not tell which commands block";
  int compared = 0;
  for (const ServerCommand& command : server_commands()) {
    // XREAD and XREADGROUP block only with an option.
    if (!command.is("blocking") || command.name.starts_with("xread")) continue;
    EXPECT_TRUE(contains(check(command.shortest()).mistake, "cannot be guarded")) << command.name;
    ++compared;
  }
  EXPECT_GE(compared, 8);
}

TEST_F(CommandTable, KeysAreWhereTheServerHasThem) {
  // The keys of these commands depend on their other words, or those must come in groups.
  std::multimap<std::string, Words> examples;
  for (const char* const text : {"armset a 1 x 2 y",
                                 "georadius a 1 1 1 km",
                                 "georadius a 1 1 1 km COUNT 1 store b",
                                 "georadius a 1 1 1 km STOREDIST b ASC",
                                 "georadius_ro a 1 1 1 km",
                                 "georadiusbymember a store 1 km",
                                 "georadiusbymember a m 1 km STORE b",
                                 "georadiusbymember a m 1 km STOREDIST b",
                                 "georadiusbymember_ro a m 1 km",
                                 "json.mset a $ 1 b $ 2",
                                 "lmpop 2 a b LEFT",
                                 "memory USAGE a",
                                 "migrate host 1 a 0 5 COPY AUTH keys",
                                 "migrate host 1 \"\" 0 5 AUTH2 user secret KEYS a b",
                                 "msetex 2 a 1 b 2 EX 5",
                                 "object ENCODING a",
                                 "sdiffcard 2 a b LIMIT 1",
                                 "sintercard 2 a b LIMIT 1",
                                 "sort a LIMIT 0 1",
                                 "sort a BY store GET store ALPHA",
                                 "sort a BY w* GET # store b DESC",
                                 "sort_ro a BY w* LIMIT 0 1",
                                 "stralgo LCS KEYS a b LEN",
                                 "stralgo LCS STRINGS keys b LEN",
                                 "sunioncard 2 a b APPROX",
                                 "xgroup CREATE a g 0",
                                 "xinfo STREAM a",
                                 "xread STREAMS a 0",
                                 "xread COUNT 1 streams a block 0 0",
                                 "xreadgroup GROUP g c COUNT 1 NOACK STREAMS a b > >",
                                 "xreadgroup GROUP streams block STREAMS a >",
                                 "zdiff 2 a b WITHSCORES",
                                 "zdiffstore to 2 a b",
                                 "zinter 2 a b WITHSCORES",
                                 "zintercard 2 a b LIMIT 1",
                                 "zinterstore to 2 a b WEIGHTS 1 2",
                                 "zmpop 2 a b MIN",
                                 "zunion 2 a b WITHSCORES",
                                 "zunionstore to 2 a b WEIGHTS 1 2"}) {
    examples.emplace(split(text).front(), split(text));
  }

  int compared = 0;
  for (const ServerCommand& command : server_commands()) {
    const auto [first, last] = examples.equal_range(command.name);
    for (auto example = first; example != last; ++example) expect_same_keys(example->second);
    const detail::CommandFacts* const facts = command.comparable_facts();
    if (first != last || facts == nullptr) continue;
    // Redis 6 flags LOLWUT so, although it has no keys.
    EXPECT_TRUE(!command.is("movablekeys") || command.name == "lolwut") << command.name << " needs an example";
    const std::size_t needed = std::max(detail::min_words_of(command.arity), detail::min_words_of(facts->arity));
    expect_same_keys(command.with_words(needed + (command.arity < 0 ? 2 : 0)));
    ++compared;
  }
  EXPECT_GT(compared, 140);
}

TEST(CheckCommand, WhatScriptsCannotRunIsRefusedWithAdvice) {
  for (const char* const text : {"EVAL s 0", "evalsha h 0", "EVAL_RO s 0", "EVALSHA_RO h 0", "FCALL f 0", "FCALL_RO"})
    EXPECT_TRUE(contains(check(text).mistake, "Pass the commands")) << text;
  for (const char* const text : {"MULTI", "exec", "DISCARD", "WATCH a", "UNWATCH"})
    EXPECT_TRUE(contains(check(text).mistake, "atomic step anyway")) << text;
  for (const char* const text : {"WAIT 1 0", "WAITAOF 1 0 0"})
    EXPECT_TRUE(contains(check(text).mistake, "`acks`")) << text;
  for (const char* const text :
       {"SUBSCRIBE c", "CLIENT ID", "CONFIG GET x", "SCRIPT LOAD s", "CLUSTER reset", "ASKING"})
    EXPECT_TRUE(contains(check(text).mistake, "client of your own")) << text;
  for (const char* const text : {"XREAD block 0 STREAMS a 0", "XREADGROUP GROUP g c COUNT 1 BLOCK 5 STREAMS a >"})
    EXPECT_TRUE(contains(check(text).mistake, "the option BLOCK")) << text;
  for (const char* const text : {"BLPOP k 0", "blmove a b LEFT LEFT 0", "BLMPOP 0 1 k LEFT", "BZPOPMIN k 0"})
    EXPECT_TRUE(contains(check(text).mistake, "the form that does not block")) << text;
  EXPECT_TRUE(contains(check("select 1").mistake, "the lease's database"));
}

TEST(CheckCommand, EmptyOrHugeCommandIsRefused) {
  EXPECT_TRUE(contains(check(Words{}).mistake, "a command is empty"));
  EXPECT_TRUE(contains(check(R"("" a)").mistake, "a command is empty"));
  for (const char* const name : {"RPUSH", "NEW.PUSH"}) {
    Words push(7'990, "list");
    push.front() = name;
    EXPECT_EQ(check(push).mistake, "");
    push.emplace_back("more");
    EXPECT_TRUE(contains(check(push).mistake, "Split it"));
  }
}

TEST(CheckCommand, CommandThatLacksWordsIsRefused) {
  for (const char* const text :
       {"SADD k", "rpush k", "DEL", "SET k", "HSET k", "HSET k f 1 g", "MSET a 1 b", "MSETEX 2 a 1 b", "ZADD k NX CH"})
    EXPECT_TRUE(contains(check(text).mistake, "leave it out")) << text;
  for (const char* const text : {"ZADD k inf a 1", "HEXPIRE k 5 FIELDS 0", "ZADD k 1 a 2", "ZADD k nx 1 a -2",
                                 "XADD k * f 1 g", "XADD k MAXLEN ~ 100 *", "XADD k MINID 5 LIMIT 9 7-1 f"})
    EXPECT_TRUE(contains(check(text).mistake, "leave it out")) << text;
  for (const char* const text : {"XGROUP", "XGROUP CREATE k", "XREAD STREAMS a b 0", "XREAD COUNT 1 STREAMS",
                                 "XREAD COUNT 1 GROUP", "ZUNION 3 a b", "ZUNION 0 WITHSCORES", "ZUNION a b",
                                 "ZUNIONSTORE to 18446744073709551615 a", "JSON.MSET a $ 1 b $", "ARMSET a 1 x 2"})
    EXPECT_TRUE(contains(check(text).mistake, "leave it out")) << text;
  for (const char* const text :
       {"SADD k a", "HSET k f 1 g 2", "ZADD k NX CH 1 a -inf b", "ZADD k inf c", "XADD k 1-1 f *",
        "XADD k MAXLEN ~ 100 * f 1", "XADD k maxlen 5 * f 1 g 2", "XADD k NEWOPTION * f 1", "MSETEX 1 k 1 EX 5"})
    expect_accepted(text, Effect::writes, "k");
}

TEST(CheckCommand, ServerDecidesWhereServersMayDiffer) {
  const std::map<std::string, std::string> questions{
      {"INCR k 5", "2 INCR"},  {"LASTSAVE now", "1 LASTSAVE"},      {"xgroup destroy k group more", "4 XGROUP|DESTROY"},
      {"ZRANK k a", ""},       {"zrank k a WITHSCORE", "-3 ZRANK"}, {"DELEX k IFEQ a", ""},
      {"DELEX k", "-2 DELEX"},
  };
  for (const auto& [text, question] : questions) {
    const Verdict verdict = check(split(text));
    EXPECT_EQ(verdict.mistake, "") << text;
    EXPECT_EQ(verdict.question, question) << text;
    EXPECT_NE(verdict.effect, Effect::unknown) << text;
  }
}

TEST(CheckCommand, UnknownCommandIsLeftToTheServer) {
  const auto expect_unknown = [](const std::string& text, const std::string& question, const Words& keys) {
    const Verdict verdict = check(split(text));
    EXPECT_EQ(verdict.mistake, "") << text;
    EXPECT_EQ(verdict.effect, Effect::unknown) << text;
    EXPECT_EQ(verdict.question, question);
    EXPECT_EQ(verdict.keys, keys) << text;
  };
  expect_unknown("bf.add k a", "-1 BF.ADD", {"k"});
  expect_unknown("ZZZ", "-1 ZZZ", {});
  expect_unknown("XGROUP new k g", "-1 XGROUP|NEW", {"k"});
  expect_unknown("CLUSTER NEW word", "-1 CLUSTER|NEW", {});
  for (std::size_t size = 30; size < 50; ++size) {
    const std::string name(size, 'X');
    expect_unknown(name + " k", "-1 " + name, {"k"});
    expect_unknown("XINFO " + name, "-1 XINFO|" + name, {});
  }
}

TEST(CheckCommand, OnlyWhatChangesAndSendsNothingReads) {
  for (const char* const text : {"TIME", "PING", "PING a", "ECHO a", "DBSIZE", "INFO memory", "KEYS *", "SCAN 0",
                                 "COMMAND", "PUBSUB NUMSUB c", "CLUSTER KEYSLOT a", "MEMORY STATS", "OBJECT HELP"})
    expect_accepted(text, Effect::reads, "");
  for (const char* const text : {"SORT_RO k", "BITFIELD_RO k GET u8 0", "PFCOUNT k", "TOUCH k", "MEMORY usage k"})
    expect_accepted(text, Effect::reads, "k");
  for (const char* const text : {"PUBLISH c m", "SPUBLISH c m", "SLOWLOG RESET", "CLUSTER FORGET node"})
    expect_accepted(text, Effect::writes, "");
}

TEST(CheckCommand, KnowsJsonCommands) {
  expect_accepted("JSON.GET a $.b", Effect::reads, "a");
  expect_accepted("json.mget a b $", Effect::reads, "a b");
  expect_accepted("JSON.DEBUG MEMORY a $", Effect::reads, "a");
  expect_accepted("JSON.DEBUG fields a", Effect::reads, "a");
  expect_accepted("JSON.DEBUG HELP", Effect::reads, "");
  expect_accepted("JSON.SET a $ 1 NX", Effect::writes, "a");
  expect_accepted("JSON.MSET a $ 1 b $ 2", Effect::writes, "a b");
  expect_accepted("JSON.COPY a $ b $", Effect::writes, "a b");
  expect_accepted("JSON.ARRPOP a", Effect::writes, "a");
  expect_accepted("JSON.TOGGLE a $", Effect::writes, "a");
  EXPECT_EQ(check("JSON.TOGGLE a").question, "-2 JSON.TOGGLE") << "only Valkey's module does without the path";
}

TEST(CheckCommand, KnowsKeysOfNewestCommands) {
  expect_accepted("SUNIONCARD 2 a b LIMIT 1", Effect::reads, "a b");
  expect_accepted("SDIFFCARD 2 a b", Effect::reads, "a b");
  expect_accepted("LMOVEM a b LEFT RIGHT", Effect::writes, "a b");
  expect_accepted("ZMOVEMEMBER a b MEMBERS 1 m", Effect::writes, "a b");
  expect_accepted("BLESS SET a NO-EVICT", Effect::writes, "a");
  expect_accepted("HIMPORT SET a fields 1", Effect::writes, "a");
}

TEST(CheckCommand, PasswordIsNotTakenForAnOption) {
  expect_accepted(R"(MIGRATE host 1 "" 0 5 AUTH2 user keys KEYS a b)", Effect::writes, "a b");
}

TEST(CheckCommand, InClusterNoCommandReachesUndeclaredKeys) {
  for (const char* const text : {"SORT a BY {a}w*", "SORT a get {a}v* STORE b", "SORT_RO a GET #"}) {
    EXPECT_TRUE(contains(check(text, in_cluster).mistake, "must name all its keys")) << text;
    EXPECT_EQ(check(text).mistake, "");
  }
  for (const char* const text : {"COPY a b REPLACE db 1", "MOVE a 1", "SWAPDB 0 1", "FLUSHDB", "FLUSHALL"}) {
    EXPECT_TRUE(contains(check(text, in_cluster).mistake, "commands that name their keys")) << text;
    EXPECT_EQ(check(text).mistake, "");
  }
  expect_accepted("SORT a BY nosort STORE b", Effect::writes, "a b", in_cluster);
  expect_accepted("SORT a STORE store LIMIT 0 1", Effect::writes, "a store LIMIT", in_cluster);
  expect_accepted("COPY a db DB 0", Effect::writes, "a db", in_cluster);
  expect_accepted("SPUBLISH channel m", Effect::writes, "channel", in_cluster);
  expect_accepted("PUBLISH channel m", Effect::writes, "", in_cluster);
}

TEST(CheckCommand, KeysAreAppended) {
  const Words command{"RENAME", "a", "b"};
  std::vector<std::string_view> keys{"earlier"};
  EXPECT_EQ(detail::check_command(command, false, keys).mistake, "");
  EXPECT_EQ(keys, (std::vector<std::string_view>{"earlier", "a", "b"}));
}

}  // namespace
}  // namespace command_table_test
}  // namespace redlease
