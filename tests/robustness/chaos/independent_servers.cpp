// Defines the deployments without replication, which are a single server and a quorum of three servers.
#include <deque>
#include <thread>

#include "deployment.hpp"
#include "framework/safety/aof_history.hpp"
#include "framework/servers/quorum_servers.hpp"

namespace redlease::inline v0 {
namespace {

// Returns a fault that shuts servers down cleanly, and restarts each with its data after at most `longest`.
Fault restart_in_good_order(const Victims& victims, Millis longest) {
  return {"SIGTERM, restart with its data", [=](Dice& dice) {
            for (RedisServer* server : victims(dice)) {
              server->shut_down();
              std::this_thread::sleep_for(dice.up_to(longest));
              server->restart_with_data();
            }
          }};
}

Fault crash(const Victims& victims, Millis longest) {
  return {"kill -9, restart with its files", [=](Dice& dice) {
            for (RedisServer* server : victims(dice)) {
              server->kill();
              std::this_thread::sleep_for(dice.up_to(longest));
              server->restart_with_data();
            }
          }};
}

Fault restart_empty(const Victims& victims) {
  return {"kill -9, restart without its data", [=](Dice& dice) {
            for (RedisServer* server : victims(dice)) server->restart();
          }};
}

class OneServer final : public Deployment {
 public:
  explicit OneServer(Persistence persistence) : persistence_(persistence), server_(lines_for(persistence)) {}

  std::string url(int id) override { return id % 2 == 0 ? server_.unix_url() : proxy_.url(); }
  const RedisServer* plain_server() override { return &server_; }
  std::vector<RedisServer*> servers() override { return {&server_}; }
  ContestConfig config(bool) const override { return {.ttl = Millis(300), .op_timeout = Millis(90)}; }

  std::vector<Fault> safe_faults() override {
    std::vector<Fault> all = joined(faults_that_keep_data(it_, longest_),
                                    network_faults([this](Dice&) -> FaultProxy& { return proxy_; }, longest_));
    all = joined(std::move(all), clock_faults(it_, longest_));
    if (persistence_ != Persistence::off) all.push_back(restart_in_good_order(it_, longest_));
    if (persistence_ == Persistence::always) all.push_back(crash(it_, longest_));
    return all;
  }

  std::vector<Fault> lossy_faults() override {
    std::vector<Fault> all = faults_that_lose_data(it_);
    all.push_back(clocks_set_forward(it_, config(true).ttl));
    if (persistence_ == Persistence::off) all.push_back(restart_empty(it_));
    if (persistence_ == Persistence::everysec) all.push_back(crash(it_, longest_));
    return all;
  }

  std::vector<BackgroundFault> background_faults() override { return {slow_network({&proxy_}, Millis(40))}; }

  std::vector<std::string> violations_in_history(const std::string& key) override {
    if (persistence_ == Persistence::off) return {};
    server_.shut_down();
    return check_history(read_history(server_.dir()), key).violations;
  }

 private:
  const Millis longest_{600};
  const Persistence persistence_;
  RedisServer server_;
  FaultProxy proxy_{server_.url()};
  const Victims it_{[this](Dice&) { return servers(); }};
};

class Quorum final : public Deployment {
 public:
  explicit Quorum(Persistence persistence) : servers_(size, lines_for(persistence)) {
    for (std::size_t i = 0; i < size; ++i) proxies_.emplace_back(servers_[i].url());
  }

  std::string url(int id) override {
    if (id % 2 == 0) return servers_.url();
    std::vector<std::string> urls;
    for (const FaultProxy& proxy : proxies_) urls.push_back(proxy.url());
    return quorum_url(urls);
  }
  std::vector<RedisServer*> servers() override { return {&servers_[0], &servers_[1], &servers_[2]}; }
  ContestConfig config(bool lossy) const override {
    const Millis op_timeout(300);
    return {.quarantine = quarantine_,
            .fence_error = lossy ? op_timeout : Millis(0),
            .ttl = Millis(900),
            .op_timeout = op_timeout};
  }

  std::vector<Fault> safe_faults() override {
    const Victims one = [this](Dice& dice) { return std::vector{&servers_[dice.one_of(size)]}; };
    const Victims some = [this, one](Dice& dice) { return dice.one_in(4) ? servers() : one(dice); };
    std::vector<Fault> faults =
        joined(faults_that_keep_data(some, longest_),
               network_faults([this](Dice& dice) -> FaultProxy& { return proxies_[dice.one_of(size)]; }, longest_));
    faults = joined(std::move(faults), clock_faults(all_, longest_));
    for (const Fault& restart : {restart_in_good_order(one, longest_), crash(one, longest_), restart_empty(one)}) {
      faults.push_back({restart.name, [this, restart](Dice& dice) {
                          restart.strike(dice);
                          // No other server may restart until this one's quarantine is over. We wait one more second,
                          // because servers report their uptime in whole seconds.
                          std::this_thread::sleep_for(quarantine_ + Millis(1'000));
                        }});
    }
    return faults;
  }

  // A quorum's clocks are never set forward. Clients notice such a jump at different times, and if data is lost
  // meanwhile, fences may repeat.
  std::vector<Fault> lossy_faults() override { return faults_that_lose_data(all_); }

  std::vector<BackgroundFault> background_faults() override {
    return {slow_network({&proxies_[0], &proxies_[1], &proxies_[2]}, Millis(100)),
            {"partition", [this](Dice& dice, const std::function<void()>& second) {
               FaultProxy& proxy = proxies_[dice.one_of(size)];
               proxy.stall();
               second();
               proxy.heal();
             }}};
  }

 private:
  static constexpr std::size_t size = 3;
  const Millis longest_{1'200};
  const Millis quarantine_{1'000};
  QuorumServers servers_;
  std::deque<FaultProxy> proxies_;
  const Victims all_{[this](Dice&) { return servers(); }};
};

}  // namespace

std::vector<std::string> lines_for(Persistence persistence) {
  if (persistence == Persistence::off) return {};
  std::vector<std::string> lines = aof_config();
  lines.emplace_back(persistence == Persistence::always ? "appendfsync always" : "appendfsync everysec");
  return lines;
}

std::unique_ptr<Deployment> one_server(Persistence persistence) { return std::make_unique<OneServer>(persistence); }
std::unique_ptr<Deployment> quorum_of_three(Persistence persistence) { return std::make_unique<Quorum>(persistence); }

}  // namespace redlease::inline v0
