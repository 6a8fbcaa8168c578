// The least that a lock can cost, by bare hiredis: for cycles SET NX PX and a compare-and-delete, for turns a token
// that is passed on by BLPOP and LPUSH, which is no lock at all. README.md says what a driver does.
//   peer_floor <port> <key> <ttl>
#include <exception>
#include <iostream>

#include "../baseline.hpp"
#include "driver.hpp"

namespace {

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
  const auto turns = [&](std::istream& words) {
    return bench::take_turns(
        words, [&] { connection.round_trip(bench::pop_token); }, [&] { connection.round_trip(bench::push_token); });
  };
  bench::drive(fmt::format("hiredis {}.{}.{}", HIREDIS_MAJOR, HIREDIS_MINOR, HIREDIS_PATCH),
               {{"cycles", cycles}, {"pings", pings}, {"turns", turns}});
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
