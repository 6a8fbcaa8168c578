// The least that a lock can cost, by bare hiredis: for cycles SET NX PX and a compare-and-delete, for turns a token
// that is passed on by BLPOP and LPUSH, and for updates WATCH and MULTI. The last two are no lock at all.
// README.md says what a driver does.
//   peer_floor <port> <key> <ttl>
#include <exception>
#include <iostream>
#include <string>
#include <vector>

#include "../baseline.hpp"
#include "driver.hpp"

namespace {

// Takes two round trips, and two more whenever another client has changed the account between them.
void add_one_with_watch(bench::Connection& connection, const std::string& account) {
  static const std::string multi = bench::encode({"MULTI"});
  static const std::string exec = bench::encode({"EXEC"});
  for (;;) {
    connection.append(bench::encode({"WATCH", account}));
    connection.append(bench::encode({"HGET", account, "balance"}));
    connection.receive();
    const bench::Reply old = connection.receive();
    const std::int64_t balance = old->type == REDIS_REPLY_NIL ? 0 : std::stoll(old->str);

    connection.append(multi);
    connection.append(bench::encode({"HSET", account, "balance", std::to_string(balance + 1)}));
    connection.append(exec);
    connection.receive();
    connection.receive();
    if (connection.receive()->type != REDIS_REPLY_NIL) return;
  }
}

void run(const std::string& port, const std::string& key) {
  bench::Connection connection(std::stoi(port));
  const bench::Cycle lock = bench::plain_lock(connection, key);
  const auto cycles = [&](std::istream& words) {
    std::size_t maximum = 0;
    words >> maximum;
    return bench::time_each(maximum, [&] { bench::replay(connection, lock); });
  };
  const auto pings = [&](std::istream& words) {
    std::size_t maximum = 0;
    words >> maximum;
    const std::string ping = bench::encode({"PING"});
    return bench::time_each(maximum, [&] { connection.round_trip(ping); });
  };
  const auto reads = [&](std::istream& words) {
    std::size_t maximum = 0;
    words >> maximum;
    const std::string get = bench::encode({"GET", key});
    return bench::time_each(
        maximum, [&] { bench::require(connection.round_trip(get)->type == REDIS_REPLY_STRING, "the key is missing"); });
  };
  const auto turns = [&](std::istream& words) {
    return bench::take_turns(
        words, [&] { connection.round_trip(bench::pop_token); }, [&] { connection.round_trip(bench::push_token); });
  };
  std::vector<bench::Connection> connection_of_thread;
  const auto updates = [&](std::istream& words) {
    const bench::Updates line(words);
    while (connection_of_thread.size() < line.threads) connection_of_thread.emplace_back(std::stoi(port));
    return line.count(key, [&](std::size_t thread, const std::string& account) {
      add_one_with_watch(connection_of_thread[thread], account);
    });
  };
  bench::drive(fmt::format("hiredis {}.{}.{}", HIREDIS_MAJOR, HIREDIS_MINOR, HIREDIS_PATCH),
               {{"cycles", cycles}, {"pings", pings}, {"reads", reads}, {"turns", turns}, {"updates", updates}});
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: peer_floor <port> <key> <ttl>\n";
    return 2;
  }
  try {
    run(argv[1], argv[2]);
    return 0;
  } catch (const std::exception& e) {
    std::cerr << "peer_floor: " << e.what() << '\n';
    return 1;
  }
}
