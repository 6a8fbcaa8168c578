// Tests in virtual time when the record of a write is deleted, and that this costs the program nothing.
#include <algorithm>
#include <optional>
#include <string>
#include <thread>

#include "data_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class RecordDeletion : public ::testing::Test {
 protected:
  RecordDeletion() {
    add_one("lock").value();  // loads the scripts
    std::this_thread::sleep_for(1s);
  }
  Result<Replies> add_one(const std::string& name) {
    return client->update(name, {{"GET", "count"}}, add_one_to_count);
  }
  std::size_t records() { return static_cast<std::size_t>(std::ranges::count_if(data.keys(), is_record)); }

  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  std::optional<Client> client{std::in_place, proxy.url()};
};

TEST_F(RecordDeletion, AnsweredWriteLeavesNoRecordWhateverItsResult) {
  const auto lease = client->acquire("lock");
  client->write(lease, {{"SET", "large", std::string(100'000, 'a')}}).value();
  client->write(lease, {{"GET", "large"}}).value();
  EXPECT_EQ(code_of(client->write(lease, {{"INCR", "large"}})), Errc::command_failed);
  data.del("lock");
  EXPECT_EQ(code_of(client->write(lease, {{"INCR", "count"}})), Errc::lost);
  EXPECT_EQ(records(), 4U);
  std::this_thread::sleep_for(100ms);
  EXPECT_EQ(records(), 0U);
}

TEST_F(RecordDeletion, RecordsDoNotPileUp) {
  proxy.delay(1ms);
  for (int i = 0; i < 200; ++i) {
    add_one("lock:" + std::to_string(i % 3)).value();
    ASSERT_LE(records(), 25U) << "those of 100 ms";
  }
}

TEST_F(RecordDeletion, RecordStaysWhileACopyOfItsWriteMayArrive) {
  const auto lease = client->acquire<Lease>("lock");
  proxy.withhold_requests();
  EXPECT_EQ(client->write(lease, {{"INCR", "count"}}).value(), Replies{2});
  std::this_thread::sleep_for(5s);
  EXPECT_EQ(records(), 1U);
  proxy.heal();
  std::this_thread::sleep_for(1s);
  EXPECT_EQ(data.get("count"), "2");
  std::this_thread::sleep_for(90s);
  EXPECT_EQ(records(), 0U);
}

TEST_F(RecordDeletion, ClientDeletesItsLastRecordsWhenItEnds) {
  add_one("lock").value();
  const Stopwatch watch;
  client.reset();
  EXPECT_LT(watch.elapsed(), 10ms);
  EXPECT_EQ(records(), 0U);
}

TEST_F(RecordDeletion, SilentServerDelaysTheEndOfAClientByOneTimeoutAtMost) {
  add_one("lock").value();
  proxy.stall();
  const Stopwatch watch;
  client.reset();
  EXPECT_LE(watch.elapsed(), 1'010ms);
}

TEST_F(RecordDeletion, UnansweredDeletionCostsNoConnection) {
  add_one("lock").value();
  const std::size_t connections = proxy.connections();
  proxy.stall();
  std::this_thread::sleep_for(5s);
  proxy.heal();
  add_one("lock").value();
  proxy.cut_all();
  std::this_thread::sleep_for(5s);
  EXPECT_EQ(proxy.connections(), connections);
  EXPECT_EQ(records(), 1U);
}

}  // namespace
}  // namespace redlease
