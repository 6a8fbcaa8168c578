#include "fault.hpp"

#include <array>
#include <chrono>
#include <deque>
#include <stdexcept>
#include <thread>

#include "framework/servers/client_list.hpp"
#include "framework/servers/wall_clock.hpp"
#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
namespace {

// Sends the commands to each of the servers. Throws if a server replies with an error.
void send_to_all(const std::vector<RedisServer*>& servers, const std::vector<std::vector<std::string>>& commands) {
  for (RedisServer* server : servers) {
    RawClient client(server->unix_url());
    for (const std::vector<std::string>& command : commands) {
      const RawReply reply = client.command(command);
      if (reply.kind == RawReply::Kind::error) throw std::runtime_error(command[0] + ": " + reply.text);
    }
  }
}

void keep_busy(const std::vector<RedisServer*>& servers, Millis length) {
  send_to_all(servers, {{"CONFIG", "SET", "lua-time-limit", "20"}});  // after 20 ms, other clients get BUSY
  std::deque<RawClient> scripts;
  for (RedisServer* server : servers) {
    scripts.emplace_back(server->unix_url()).send({"EVAL", "while true do end", "0"});
  }
  std::this_thread::sleep_for(length);
  for (RedisServer* server : servers) {
    // SCRIPT KILL fails if the script has not started yet, so we retry it.
    const auto killed = [&] { return RawClient(server->unix_url()).command({"SCRIPT", "KILL"}).text == "OK"; };
    if (!eventually(killed)) throw std::runtime_error("the busy script does not end");
  }
}

// Closes the connections of the server's clients, but not those of sentinels, which would otherwise start a failover.
void cut_clients(RawClient& client) {
  kill_clients(client, [](const std::string& line) { return !is_of_sentinel(line); });
}

void refuse_connections(const std::vector<RedisServer*>& servers, Millis length) {
  std::deque<RawClient> stay;
  std::string usual;
  for (RedisServer* server : servers) {
    RawClient& client = stay.emplace_back(server->unix_url());
    usual = client.command({"CONFIG", "GET", "maxclients"}).elements.at(1).text;
    client.config_set("maxclients", "1");
    cut_clients(client);
  }
  std::this_thread::sleep_for(length);
  for (RawClient& client : stay) client.config_set("maxclients", usual);
}

// ACL rules that each take away a permission which the clients need.
constexpr std::array rights{"-evalsha", "-get",  "-set",     "-del",       "-pexpire", "-pttl",
                            "-time",    "-zadd", "-publish", "-subscribe", "resetkeys"};

// All values of maxmemory-policy that may evict a lease.
constexpr std::array policies{"allkeys-lru",  "allkeys-lfu",     "allkeys-random", "volatile-lru",
                              "volatile-lfu", "volatile-random", "volatile-ttl"};

// Moves the server's wall clock by this much, relative to the machine's clock.
void shift_clock(const RedisServer& server, std::chrono::microseconds by) {
  WallClock clock(server.dir());
  clock.set_ahead(clock.ahead() + by);
}

// Throws unless the server's TIME shows the offset that we have set. Without this check, the clock faults might have no
// effect and nobody would notice.
void check_clock(const RedisServer& server) {
  using namespace std::chrono;
  const auto machine = [] { return system_clock::now().time_since_epoch(); };
  const auto before = machine();
  const RawReply time = RawClient(server.unix_url()).command({"TIME"});
  const auto after = machine();
  const microseconds ahead = WallClock(server.dir()).ahead();
  const auto reported =
      seconds(std::stoll(time.elements.at(0).text)) + microseconds(std::stoll(time.elements.at(1).text));
  if (reported < before + ahead - Millis(10) || reported > after + ahead + Millis(10)) {
    throw std::runtime_error("the server's clock does not follow " + server.dir() + "/wall-clock");
  }
}

// Makes the server's clock run 0.5 % fast (direction 1) or slow (direction -1) for this long.
void slew_clock(const RedisServer& server, Millis length, int direction) {
  constexpr Millis step{10};
  for (Millis done{0}; done < length; done += step) {
    std::this_thread::sleep_for(step);
    shift_clock(server, direction * std::chrono::microseconds(step) / 200);
  }
}

// Applies `faults` to the proxy's connections for this long. The faults affect only new connections, so the existing
// ones are cut to make the clients reconnect.
void spoil(FaultProxy& proxy, const Faults& faults, Millis length) {
  proxy.on_new(faults);
  proxy.cut_all();
  std::this_thread::sleep_for(length);
  proxy.heal();
}

void withhold(FaultProxy& proxy, bool requests, bool replies, Millis length) {
  if (proxy.connections() > 0) {
    proxy.withhold_requests(requests);
    proxy.withhold_replies(replies);
  }
  Faults faults;
  faults.up.withhold = requests;
  faults.down.withhold = replies;
  proxy.on_new(faults);
  std::this_thread::sleep_for(length);
}

}  // namespace

BackgroundFault slow_network(const std::vector<FaultProxy*>& proxies, Millis max_delay) {
  return {"slow network", [=](Dice& dice, const std::function<void()>& second) {
            for (FaultProxy* proxy : proxies) proxy->delay(dice.up_to(max_delay));
            second();
            for (FaultProxy* proxy : proxies) proxy->heal();
          }};
}

std::vector<Fault> joined(std::vector<Fault> all, const std::vector<Fault>& more) {
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

std::vector<Fault> faults_that_keep_data(const Victims& victims, Millis longest) {
  return {
      {"SIGSTOP of a server",
       [=](Dice& dice) {
         const auto servers = victims(dice);
         for (RedisServer* server : servers) server->pause();
         std::this_thread::sleep_for(dice.up_to(longest));
         for (RedisServer* server : servers) server->resume();
       }},
      {"busy script",
       [=](Dice& dice) {
         const auto servers = victims(dice);
         keep_busy(servers, dice.up_to(longest));
       }},
      {"SCRIPT FLUSH", [=](Dice& dice) { send_to_all(victims(dice), {{"SCRIPT", "FLUSH"}}); }},
      {"CLIENT KILL",
       [=](Dice& dice) {
         for (RedisServer* server : victims(dice)) {
           RawClient client(server->unix_url());
           cut_clients(client);
         }
       }},
      {"maxclients reached",
       [=](Dice& dice) {
         const auto servers = victims(dice);
         refuse_connections(servers, dice.up_to(longest));
       }},
      {"ACL: the user loses a right for a while",
       [=](Dice& dice) {
         const auto servers = victims(dice);
         send_to_all(servers, {{"ACL", "SETUSER", "default", rights[dice.one_of(rights.size())]}});
         std::this_thread::sleep_for(dice.up_to(longest));
         send_to_all(servers, {{"ACL", "SETUSER", "default", "+@all", "allkeys"}});
       }},
      {"CLIENT PAUSE",
       [=](Dice& dice) {
         const auto servers = victims(dice);
         const Millis length = dice.up_to(longest);
         send_to_all(servers, {{"CLIENT", "PAUSE", std::to_string(length.count())}});
         std::this_thread::sleep_for(length);
       }},
      {"maxmemory reached, noeviction",
       [=](Dice& dice) {
         const auto servers = victims(dice);
         send_to_all(servers, {{"CONFIG", "SET", "maxmemory", "1"}});
         std::this_thread::sleep_for(dice.up_to(longest));
         send_to_all(servers, {{"CONFIG", "SET", "maxmemory", "0"}});
       }},
  };
}

std::vector<Fault> faults_that_lose_data(const Victims& victims) {
  return {
      {"FLUSHALL", [=](Dice& dice) { send_to_all(victims(dice), {{"FLUSHALL"}}); }},
      {"maxmemory reached, eviction",
       [=](Dice& dice) {
         const auto servers = victims(dice);
         const char* const policy = policies[dice.one_of(policies.size())];
         send_to_all(servers, {{"CONFIG", "SET", "maxmemory-policy", policy}, {"CONFIG", "SET", "maxmemory", "1"}});
         std::this_thread::sleep_for(Millis(20));
         send_to_all(servers,
                     {{"CONFIG", "SET", "maxmemory", "0"}, {"CONFIG", "SET", "maxmemory-policy", "noeviction"}});
       }},
  };
}

std::vector<Fault> clock_faults(const Victims& all, Millis longest) {
  return {{"clocks set back, one server after another",
           [=](Dice& dice) {
             const Millis by = dice.up_to(longest);
             for (RedisServer* server : all(dice)) {
               shift_clock(*server, -by);
               check_clock(*server);
               std::this_thread::sleep_for(dice.up_to(longest / 8));
             }
             // Wait until the clocks have reached their old time again. Before that, a server that loses its data in
             // the next fault could repeat fences, which the guarantees allow for such a combination of faults.
             std::this_thread::sleep_for(by);
           }},
          {"a clock runs fast, and then slow", [=](Dice& dice) {
             const auto servers = all(dice);
             const RedisServer& server = *servers[dice.one_of(static_cast<unsigned>(servers.size()))];
             const Millis length = dice.up_to(longest);
             slew_clock(server, length, 1);
             slew_clock(server, length, -1);
           }}};
}

Fault clocks_set_forward(const Victims& all, Millis by) {
  return {"clocks set forward", [=](Dice& dice) {
            for (RedisServer* server : all(dice)) {
              shift_clock(*server, by);
              check_clock(*server);
            }
          }};
}

std::vector<Fault> network_faults(const std::function<FaultProxy&(Dice&)>& proxy, Millis longest) {
  return {
      {"network: delay",
       [=](Dice& dice) {
         Faults faults;
         faults.up.delay = dice.up_to(longest / 8);
         faults.down.delay = dice.up_to(longest / 8);
         spoil(proxy(dice), faults, dice.up_to(longest));
       }},
      {"network: one byte at a time",
       [=](Dice& dice) {
         Faults faults;
         DirectionFaults& way = dice.one_in(2) ? faults.up : faults.down;
         way.dribble = 1;
         // At this rate, most of the data arrives only when the fault ends.
         if (dice.one_in(2)) way.every = Millis(100);
         spoil(proxy(dice), faults, dice.up_to(longest));
       }},
      {"network: cut after some bytes",
       [=](Dice& dice) {
         Faults faults;
         const bool requests = dice.one_in(2);
         (requests ? faults.up : faults.down).cut_after = 1 + dice.one_of(requests ? 3'000 : 600);
         faults.reset = dice.one_in(2);
         spoil(proxy(dice), faults, dice.up_to(longest));
       }},
      {"network: requests withheld and released",
       [=](Dice& dice) {
         FaultProxy& way = proxy(dice);
         withhold(way, true, false, dice.up_to(longest));
         way.heal();
       }},
      {"network: replies withheld and released",
       [=](Dice& dice) {
         FaultProxy& way = proxy(dice);
         withhold(way, false, true, dice.up_to(longest));
         way.heal();
       }},
      {"network: half-open, then closed",
       [=](Dice& dice) {
         FaultProxy& way = proxy(dice);
         withhold(way, true, true, dice.up_to(longest));
         way.cut_all();
         way.heal();
       }},
      {"network: nobody listens",
       [=](Dice& dice) {
         FaultProxy& way = proxy(dice);
         way.refuse();
         way.cut_all();
         std::this_thread::sleep_for(dice.up_to(longest));
         way.refuse(false);
       }},
  };
}

}  // namespace redlease::inline v0
