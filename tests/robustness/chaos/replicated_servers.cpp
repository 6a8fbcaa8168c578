// Defines the deployments in which a replica can take over from its primary, which are Sentinel and Cluster.
#include <functional>
#include <map>
#include <stdexcept>
#include <thread>
#include <utility>

#include "deployment.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/sentinel_group.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
namespace {

// This is long because a sentinel that gets no CPU time for 2 s enters TILT mode, and starts no failover for 30 s.
constexpr Millis failover_timeout{60'000};
// Faults that must not cause a failover last at most this long, so that no server is considered down.
constexpr Millis max_fault_without_failover{300};

// Waits until the condition is true, and throws after failover_timeout. An error counts as false, because a server
// closes its connections when it changes its role.
void await(const char* what, const std::function<bool()>& it) {
  const auto is_so = [&] {
    try {
      return it();
    } catch (const std::runtime_error&) {
      return false;
    }
  };
  if (!eventually(is_so, failover_timeout)) throw std::runtime_error(std::string(what) + ": not within 60 s");
}

bool follows_its_primary(RedisServer& server) {
  RawClient client(server.unix_url());
  return client.info("role") == "slave" && client.info("master_link_status") == "up";
}

// A failover keeps all leases only if every replica has acknowledged them, so the round with safe faults passes acks =
// 1.
ContestConfig config_with(unsigned acks) { return {.acks = acks, .ttl = Millis(1'500), .op_timeout = Millis(400)}; }

// Builds the faults in which a primary is replaced and then comes back. The deployment's restore() later waits until
// the former primary is a replica.
struct Failovers {
  std::function<RedisServer&(Dice&)> primary;
  std::function<void(RedisServer&)> by_hand;      // makes a replica take over from this server
  std::function<void(RedisServer&)> await_other;  // returns when a replica has taken over from this server

  std::vector<Fault> faults() const {
    const Millis longest(500);
    return {{"failover by hand", [=, *this](Dice& dice) { by_hand(primary(dice)); }},
            {"failover: SIGSTOP of the primary, which resumes",
             [=, *this](Dice& dice) {
               RedisServer& former = primary(dice);
               former.pause();
               await_other(former);
               std::this_thread::sleep_for(dice.up_to(longest));
               former.resume();
               std::this_thread::sleep_for(dice.up_to(longest));
             }},
            {"failover: kill -9 of the primary, which restarts", [=, *this](Dice& dice) {
               RedisServer& former = primary(dice);
               former.kill();
               await_other(former);
               std::this_thread::sleep_for(dice.up_to(longest));
               former.restart_with_data();
               std::this_thread::sleep_for(dice.up_to(longest));
             }}};
  }
};

// Clients, sentinels and the replica reach each server through its proxy.
class Sentinels final : public Deployment {
 public:
  explicit Sentinels(Persistence persistence)
      : group_(1, {.data = lines_for(persistence), .sentinel = {outlast_short_faults}}, true) {}

  std::string url(int) override { return group_.url(); }
  std::vector<RedisServer*> servers() override { return {&group_.server(0), &group_.server(1)}; }
  ContestConfig config(bool lossy) const override { return config_with(lossy ? 0 : 1); }
  std::vector<Fault> safe_faults() override {
    const auto way = [this](Dice&) -> FaultProxy& { return group_.proxy(group_.primary()); };
    std::vector<Fault> all = joined(faults_that_keep_data(primary_, max_fault_without_failover),
                                    network_faults(way, max_fault_without_failover));
    all = joined(joined(std::move(all), clock_faults(all_, max_fault_without_failover)), failovers_.faults());
    all.push_back({"failover: the primary is cut off, and returns", [this](Dice& dice) { cut_off(dice); }});
    return all;
  }
  std::vector<Fault> lossy_faults() override {
    return joined(joined(faults_that_lose_data(primary_), {clocks_set_forward(all_, config(true).ttl)}),
                  failovers_.faults());
  }
  std::vector<BackgroundFault> background_faults() override {
    return {slow_network({&group_.proxy(0), &group_.proxy(1)}, Millis(60))};
  }

  void restore() override {
    // Without this, one of the sentinels might still report the former primary.
    group_.settle();
    await("there is a primary with a replica", [&] {
      const std::size_t primary = group_.primary();
      // After a failover that failed, both may be replicas for a while.
      if (RawClient(group_.server(primary).unix_url()).info("role") != "master") return false;
      RedisServer& other = group_.server(1 - primary);
      // The sentinels would also make the other server a replica, but only after ten seconds.
      RawClient(other.unix_url()).command({"REPLICAOF", "127.0.0.1", std::to_string(group_.port(primary))});
      return follows_its_primary(other);
    });
  }

 private:
  // A sentinel takes up to a second to reopen a connection that was cut. This timeout is longer, so that short network
  // faults do not cause a failover.
  static constexpr const char* outlast_short_faults = "sentinel down-after-milliseconds mymaster 2000";

  RedisServer& primary() { return group_.server(group_.primary()); }
  // Stalls all traffic of the primary until it has been replaced. The former primary then receives the requests that
  // were in flight, without knowing of the failover.
  void cut_off(Dice& dice) {
    const std::size_t former = group_.primary();
    group_.proxy(former).stall();
    failovers_.await_other(group_.server(former));
    std::this_thread::sleep_for(dice.up_to(Millis(500)));
    group_.proxy(former).heal();
  }

  SentinelGroup group_;
  const Victims all_{[this](Dice&) { return servers(); }};
  const Victims primary_{[this](Dice&) { return std::vector{&primary()}; }};
  const Failovers failovers_{.primary = [this](Dice&) -> RedisServer& { return primary(); },
                             .by_hand = [this](RedisServer&) { group_.fail_over(); },
                             .await_other =
                                 [this](RedisServer& former) {
                                   await("a sentinel replaces the primary", [&] { return &primary() != &former; });
                                 }};
};

// Clients and replicas reach each node through its proxy. The nodes watch each other without it.
class Cluster final : public Deployment {
 public:
  explicit Cluster(Persistence persistence) : cluster_(primaries, true, nullptr, lines_for(persistence), true) {}

  std::string url(int) override { return cluster_.url(); }
  std::vector<std::string> keys() override { return keys_; }
  std::vector<RedisServer*> servers() override {
    std::vector<RedisServer*> all;
    for (std::size_t i = 0; i < cluster_.size(); ++i) all.push_back(&cluster_.node(i));
    return all;
  }
  ContestConfig config(bool lossy) const override { return config_with(lossy ? 0 : 1); }
  std::vector<Fault> safe_faults() override {
    const auto way = [this](Dice& dice) -> FaultProxy& { return cluster_.proxy(cluster_.owner(key(dice))); };
    std::vector<Fault> all = joined(faults_that_keep_data(owner_, max_fault_without_failover),
                                    network_faults(way, max_fault_without_failover));
    all = joined(joined(std::move(all), clock_faults(all_, max_fault_without_failover)), failovers_.faults());
    all.push_back({"the slot moves to another node", [this](Dice& dice) { move(key(dice), dice); }});
    return all;
  }
  std::vector<Fault> lossy_faults() override {
    return joined(joined(faults_that_lose_data(owner_), {clocks_set_forward(all_, config(true).ttl)}),
                  failovers_.faults());
  }
  std::vector<BackgroundFault> background_faults() override {
    std::vector<FaultProxy*> proxies(cluster_.size());
    for (std::size_t i = 0; i < proxies.size(); ++i) proxies[i] = &cluster_.proxy(i);
    return {slow_network(proxies, Millis(60)),
            {"slot migration", [this](Dice& dice, const std::function<void()>& second) {
               for (const std::string& each : keys_) begin_move(each, dice);
               second();
               restore();
               finish_moves();
             }}};
  }

  void restore() override {
    for (std::size_t i = 0; i < primaries; ++i) {
      await("each primary has a replica", [&] {
        const std::size_t replica = is_primary(i) ? partner(i) : i;
        return is_primary(partner(replica)) && follows_its_primary(cluster_.node(replica));
      });
    }
  }

 private:
  static constexpr std::size_t primaries = 3;
  // Returns the other node of the same shard. Either of the two may currently be the primary.
  std::size_t partner(std::size_t node) const { return (node + primaries) % cluster_.size(); }
  std::size_t partner(const RedisServer& server) {
    std::size_t i = 0;
    while (&cluster_.node(i) != &server) ++i;
    return partner(i);
  }
  bool is_primary(std::size_t node) { return RawClient(cluster_.node(node).unix_url()).info("role") == "master"; }
  const std::string& key(Dice& dice) const { return keys_[dice.one_of(2)]; }
  std::size_t primary_of(std::size_t shard) { return is_primary(shard) ? shard : partner(shard); }
  std::size_t other_shard(const std::string& key, Dice& dice) {
    return (cluster_.owner(key) + 1 + dice.one_of(primaries - 1)) % primaries;
  }
  void move(const std::string& key, Dice& dice) {
    finish_moves();
    cluster_.move(key, primary_of(other_shard(key, dice)));
  }
  void begin_move(const std::string& key, Dice& dice) {
    await_agreement(key);
    const std::size_t to = primary_of(open_moves_[key] = other_shard(key, dice));
    cluster_.begin_move(key, to);
    cluster_.move_keys(key, to);
  }
  // Completes the migrations that begin_move() has started. Each is redone from the start, because a replica that has
  // taken over meanwhile may know nothing of it.
  void finish_moves() {
    for (const auto& [moving, shard] : std::exchange(open_moves_, {})) {
      // Cancel the import first, because a node that is importing a slot ignores updates about the slot's owner.
      RawClient target(cluster_.node(primary_of(shard)).unix_url());
      const auto slot = target.command({"CLUSTER", "KEYSLOT", moving}).integer;
      target.command({"CLUSTER", "SETSLOT", std::to_string(slot), "STABLE"});
      await_agreement(moving);
      cluster_.move(moving, primary_of(shard));
      await_agreement(moving);
    }
  }
  void await_agreement(const std::string& key) {
    await("all nodes name the same owner", [&] {
      const std::size_t owner = cluster_.owner(key);
      for (std::size_t i = 1; i < cluster_.size(); ++i) {
        if (cluster_.owner(key, i) != owner) return false;
      }
      return is_primary(owner);
    });
  }

  TestCluster cluster_;
  std::map<std::string, std::size_t> open_moves_;  // the shard that each key is moving to
  const std::vector<std::string> keys_{cluster_.key_at(0), cluster_.key_at(1)};
  const Victims all_{[this](Dice&) { return servers(); }};
  const Victims owner_{[this](Dice& dice) { return std::vector{&cluster_.node(cluster_.owner(key(dice)))}; }};
  const Failovers failovers_{.primary = [this](Dice& dice) -> RedisServer& { return *owner_(dice).front(); },
                             .by_hand = [this](RedisServer& former) { cluster_.fail_over(partner(former)); },
                             .await_other =
                                 [this](RedisServer& former) {
                                   await("a replica replaces its primary", [&] { return is_primary(partner(former)); });
                                 }};
};

}  // namespace

std::unique_ptr<Deployment> sentinel_group(Persistence persistence) { return std::make_unique<Sentinels>(persistence); }
std::unique_ptr<Deployment> cluster_of_six(Persistence persistence) { return std::make_unique<Cluster>(persistence); }

}  // namespace redlease::inline v0
