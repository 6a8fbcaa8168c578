// Tests which leases a server keeps when its machine loses power, as docs/guarantees.md promises for durable servers.
// Killing the server is not enough to test that, because the kernel still has everything that was written. So these
// tests also truncate the append-only file to its size at the last sync, which framework/servers/disk_shim.cpp records.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <optional>
#include <random>
#include <stop_token>
#include <string>
#include <vector>

#include "framework/servers/preload.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

void drop_unsynced_writes(const std::string& dir) {
  // Redis 6 has one append-only file. Later versions have a folder, in which they append to the file *.incr.aof.
  for (const auto& file : std::filesystem::recursive_directory_iterator(dir)) {
    if (file.path().extension() != ".aof") continue;
    std::uintmax_t synced = 0;  // It stays 0 if the file has never been synced.
    std::ifstream note(file.path().string() + ".synced", std::ios::binary);
    note.read(reinterpret_cast<char*>(&synced), sizeof synced);
    std::filesystem::resize_file(file, std::min(synced, file.file_size()));
  }
}

// Threads acquire and release leases until one of them cuts the power. It does so at the worst moment, which is just
// after it has been granted a lease.
class PowerCut {
 public:
  PowerCut(const std::string& appendfsync, std::size_t contenders_per_name)
      : server_({.config = {"appendonly yes", "appendfsync " + appendfsync, "io-threads 1"},
                 .program = server_with_preload(REDLEASE_DISK_SHIM)}) {
    for (std::size_t i = 0; i < clients; ++i) clients_.emplace_back(server_.url());
    for (std::size_t i = 0; i < threads; ++i) {
      const std::string name = "job:" + std::to_string(i / contenders_per_name);
      contenders_.push_back(std::async(std::launch::async, &PowerCut::contend, this, clients_[i % clients], name));
    }
  }
  ~PowerCut() { power_off_.request_stop(); }
  PowerCut(const PowerCut&) = delete;
  PowerCut& operator=(const PowerCut&) = delete;

  // The server publishes a message when it hands a lease over to a waiter.
  bool has_handed_over() const {
    const RawReply stats = RawClient(server_.unix_url()).command({"INFO", "commandstats"});
    return stats.text.find("cmdstat_publish:") != std::string::npos;
  }

  // Lets a contender cut the power, and restarts the server. Returns the number of leases that a thread still holds
  // although the server has lost them.
  int count_lost_grants() {
    // The server replies to several requests after each sync, so grants come in bursts. The random number lets the cut
    // follow any grant of a burst.
    last_grant_ = grants_ + threads + std::random_device{}() % threads;
    EXPECT_TRUE(eventually([&] { return power_off_.stop_requested(); }, 60s));
    is_cut_ = true;  // If the wait has failed, no thread may use pid_ after the restart.
    power_off_.request_stop();
    server_.kill();
    drop_unsynced_writes(server_.dir());
    server_.restart_with_data();

    int held = 0;
    int lost = 0;
    for (auto& contender : contenders_) {
      const std::optional<Lease> lease = contender.get();
      if (!lease) continue;
      // The key is read before held(), so that a lease which expires in the meantime does not count as lost.
      const bool is_stored = RawClient(server_.unix_url()).get(lease->full_key()) == lease->token().str();
      if (!lease->held()) continue;
      ++held;
      if (!is_stored) ++lost;
    }
    EXPECT_GT(held, 0);
    return lost;
  }

 private:
  // Returns the lease that this thread holds when the power fails, if it has one.
  std::optional<Lease> contend(const Client& client, const std::string& name) {
    // With a longer ttl, the server would only reserve the lease for a waiter, instead of handing it over.
    const LeaseOptions options{.ttl = 30s, .wait = forever, .op_timeout = 10s};
    while (true) {
      auto lease = client.try_acquire<Lease>(name, options, power_off_.get_token()).lease();
      if (!lease) return std::nullopt;
      if (++grants_ >= last_grant_) {
        if (!is_cut_.exchange(true)) {
          ::kill(pid_, SIGKILL);
          power_off_.request_stop();
        }
        return *std::move(lease);
      }
      (void)lease->release();
    }
  }

  static constexpr std::size_t clients = 4;
  static constexpr std::size_t threads = 64;
  RedisServer server_;
  const int pid_{server_.pid()};
  std::vector<Client> clients_;
  std::atomic<std::size_t> grants_{0};
  std::atomic<std::size_t> last_grant_{SIZE_MAX};  // the number of the grant after which the power is cut
  std::atomic<bool> is_cut_{false};
  std::stop_source power_off_;
  std::vector<std::future<std::optional<Lease>>> contenders_;
};

constexpr int cuts = 10;

int lost_grants_of_free_leases(const std::string& appendfsync) {
  int lost = 0;
  for (int i = 0; i < cuts; ++i) lost += PowerCut(appendfsync, /*contenders_per_name=*/1).count_lost_grants();
  return lost;
}

int lost_grants_to_waiters(const std::string& appendfsync) {
  int lost = 0;
  for (int i = 0; i < cuts; ++i) {
    PowerCut cut(appendfsync, /*contenders_per_name=*/4);
    EXPECT_TRUE(eventually([&] { return cut.has_handed_over(); }, 60s));
    lost += cut.count_lost_grants();
  }
  return lost;
}

TEST(PowerCuts, DurableServerKeepsEveryGrant) { EXPECT_EQ(lost_grants_of_free_leases("always"), 0); }

TEST(PowerCuts, DurableServerKeepsEveryHandOver) { EXPECT_EQ(lost_grants_to_waiters("always"), 0); }

// This is a control. It shows that the simulated power cuts do lose data if the server is not durable.
TEST(PowerCuts, ServerThatSyncsEverySecondLosesGrantsAndHandOvers) {
  EXPECT_GT(lost_grants_of_free_leases("everysec"), 0);
  EXPECT_GT(lost_grants_to_waiters("everysec"), 0);
}

}  // namespace
}  // namespace redlease
