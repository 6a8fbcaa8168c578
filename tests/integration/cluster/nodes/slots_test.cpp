// Tests how hash slots are computed, and how slot maps and redirections are parsed from the replies of cluster nodes.
#include "redlease/detail/route/cluster/slots.hpp"
#include "framework/servers/cluster_node.hpp"

#include <gtest/gtest.h>

#include <random>
#include <string>

#include "framework/servers/raw_client.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::detail {
namespace {

using Kind = Redirection::Kind;

std::optional<std::vector<SlotRange>> ranges_in(const std::string& bytes) {
  ReplyReader reader;
  reader.feed(bytes);
  EXPECT_EQ(reader.next(), ReplyReader::State::ready);
  const auto map = slot_map(reader.reply());
  return map ? std::optional(map->ranges) : std::nullopt;
}

TEST(Slots, HashTagIsParsedAsByServer) {
  EXPECT_EQ(hashed_part("job"), "job");
  EXPECT_EQ(hashed_part("{tenant}:job"), "tenant");
  EXPECT_EQ(hashed_part("a{b}{c}"), "b");
  EXPECT_EQ(hashed_part("a{{b}}"), "{b");
  EXPECT_EQ(hashed_part("a{}{b}"), "a{}{b}");
  EXPECT_EQ(hashed_part("a}b{c}"), "c");
  EXPECT_EQ(hashed_part("a{b"), "a{b");
  EXPECT_EQ(slot_of("123456789"), 0x31C3);  // the standard check value of CRC16 (XMODEM)
}

TEST(Slots, SlotsOfNamesWithBracesMatchRealNode) {
  RedisServer server(cluster_node());
  RawClient node(server.unix_url());
  std::mt19937 random(17);
  for (int i = 0; i < 10'000; ++i) {
    std::string key;
    for (auto left = random() % 12; left > 0; --left) key += "{}ab\x80:"[random() % 6];
    ASSERT_EQ(slot_of(key), node.command({"CLUSTER", "KEYSLOT", key}).integer) << key;
  }
}

TEST(Slots, ALeaseFitsIfItsHelperKeysHaveItsHashTag) {
  for (const char* key : {"job", "{tenant}:job", "job:{a}{b}", "a}b{c}"}) EXPECT_TRUE(fits_one_slot(key)) << key;
  for (const char* key : {"a{b", "a}b", "{}job", "a{}b{c}"}) EXPECT_FALSE(fits_one_slot(key)) << key;
}

TEST(Slots, SlotMapIsParsedFromReplyWithReplicasAndExtras) {
  const auto ranges = ranges_in(
      "*3\r\n"
      "*4\r\n:0\r\n:100\r\n*3\r\n$8\r\n10.0.0.1\r\n:7001\r\n$2\r\nid\r\n*3\r\n$8\r\n10.0.0.9\r\n:7009\r\n$2\r\nir\r\n"
      "*3\r\n:101\r\n:101\r\n*4\r\n$0\r\n\r\n:7002\r\n$2\r\nid\r\n*0\r\n"
      "*3\r\n:102\r\n:16383\r\n*2\r\n$-1\r\n:7003\r\n");
  ASSERT_TRUE(ranges.has_value());
  ASSERT_EQ(ranges->size(), 3U);
  EXPECT_EQ((*ranges)[0].last, 100);
  EXPECT_EQ((*ranges)[0].primary, (NodeAddress{"10.0.0.1", 7001}));
  EXPECT_EQ((*ranges)[1].first, 101);
  EXPECT_EQ((*ranges)[1].primary, (NodeAddress{"", 7002}));
  EXPECT_EQ((*ranges)[2].primary, (NodeAddress{"", 7003}));
}

TEST(Slots, MalformedSlotsReplyIsRejected) {
  for (const char* bytes :
       {"+OK\r\n", "*1\r\n:1\r\n", "*1\r\n*2\r\n:0\r\n:1\r\n", "*1\r\n*3\r\n:0\r\n:16384\r\n*2\r\n$1\r\nh\r\n:1\r\n",
        "*1\r\n*3\r\n:5\r\n:4\r\n*2\r\n$1\r\nh\r\n:1\r\n"}) {
    EXPECT_FALSE(ranges_in(bytes).has_value()) << bytes;
  }
}

TEST(Slots, UnusableNodeDoesNotSpoilTheMap) {
  for (const std::string node : {"*0\r\n", "*2\r\n$1\r\nh\r\n:0\r\n", "*2\r\n$1\r\n?\r\n:1\r\n"}) {
    EXPECT_FALSE(ranges_in("*1\r\n*3\r\n:0\r\n:1\r\n" + node).value().at(0).primary.usable()) << node;
  }
  for (const char* text : {"MOVED 1 :0", "ASK 1 ?:6379"}) EXPECT_EQ(redirection_in(text).value().kind, Kind::down);
}

TEST(Slots, ARedirectionNamesSlotAndNode) {
  const auto moved = redirection_in("MOVED 3999 127.0.0.1:6381");
  ASSERT_TRUE(moved.has_value());
  EXPECT_EQ(moved->kind, Kind::moved);
  EXPECT_EQ(moved->slot, 3999);
  EXPECT_EQ(moved->to, (NodeAddress{"127.0.0.1", 6381}));
  EXPECT_EQ(redirection_in("ASK 1 2001:db8::1:6381")->to, (NodeAddress{"2001:db8::1", 6381}));
  EXPECT_EQ(redirection_in("MOVED 1 :6381")->to, (NodeAddress{"", 6381}));
  EXPECT_EQ(redirection_in("TRYAGAIN Multiple keys request during rehashing of slot")->kind, Kind::try_again);
  EXPECT_EQ(redirection_in("CLUSTERDOWN Hash slot not served")->kind, Kind::down);
  for (const char* text : {"MOVED", "MOVED 1", "MOVED 1 h", "MOVED 16384 h:1", "ERR MOVED 1 h:1", "NOSCRIPT x", ""}) {
    EXPECT_FALSE(redirection_in(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace redlease::detail
