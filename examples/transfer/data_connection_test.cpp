// Checks DataConnection, and that it can repeat a transfer as docs/cookbook/redis-data.md says.
#include "data_connection.hpp"

#include <csignal>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <vector>

#include "example.hpp"

namespace {

bool throws(DataConnection& data, const std::vector<std::string>& command) {
  try {
    data.send(command);
  } catch (const std::runtime_error&) {
    return true;
  }
  return false;
}

void check_replies(DataConnection& data) {
  expect(data.send({"SISMEMBER", "set", "member"}) == "0", "the integer 0 is returned as text");
  expect(data.send({"DECRBY", "number", "5000000000"}) == "-5000000000", "so is a negative integer beyond 32 bits");
  expect(data.send({"SET", "text", "first", "NX"}) == "OK", "a status is returned");
  expect(!data.send({"SET", "text", "second", "NX"}), "nil gives nothing");
  expect(data.send({"GET", "text"}) == "first", "a string is returned");
  expect(throws(data, {"INCR", "text"}), "an error is thrown");
  const DataConnection::Reply both = data.send({"MGET", "text", "missing"});
  expect(both.has_value() && both.elements.size() == 2, "an array is not taken for a missing key");
  expect(both.elements[0] == "first" && !both.elements[1], "its elements are returned");
}

void transfer_once(const redlease::Client& redis, DataConnection& data, const std::string& id) {
  const auto both = redis.acquire(redlease::multi_lease("lock:from", "lock:to"));
  if (data.send({"SISMEMBER", "transfers", id}) == "1") return;
  data.write(redlease::if_held(both, {{"DECRBY", "from", "5"}, {"INCRBY", "to", "5"}, {"SADD", "transfers", id}}));
}

void check_repeat_after_timeout(const redlease::Client& redis, DataConnection& data) {
  transfer_once(redis, data, "first");
  expect(throws(data, {"BLPOP", "list", "0"}), "a command without a reply times out");
  DataConnection{server_url()}.send({"RPUSH", "list", "late reply"});
  expect(data.send({"GET", "to"}) == "5", "the late reply is not taken for that of the next command");

  transfer_once(redis, data, "first");
  expect(data.send({"GET", "to"}) == "5", "a transfer that was stored is not repeated");
  transfer_once(redis, data, "second");
  expect(data.send({"GET", "to"}) == "10", "a transfer that was not stored is made");
}

void check_write_is_repeated(const redlease::Client& redis, DataConnection& data) {
  const auto lease = redis.acquire("lock:count");
  const auto increment = redlease::if_held(lease, {{"INCR", "count"}});
  DataConnection{server_url()}.send({"CLIENT", "KILL", "ID", *data.send({"CLIENT", "ID"})});
  expect(data.write(increment).elements.at(0) == "1", "a write outlasts a broken connection");
  expect(data.write(increment).elements.empty(), "a repeat succeeds");
  expect(data.send({"GET", "count"}) == "1", "and runs nothing");
}

}  // namespace

int main() {
  std::signal(SIGPIPE, SIG_IGN);
  const redlease::Client redis{server_url()};
  DataConnection data{server_url()};
  check_replies(data);
  check_repeat_after_timeout(redis, data);
  check_write_is_repeated(redis, data);
}
