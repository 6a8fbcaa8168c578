// Unit tests of the handlers in box_office.hpp. A fake store keeps the data in this process, so they need no server.
#include "box_office.hpp"

#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_future.hpp>
#include <map>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

using redlease::CommandReply;
using Words = std::vector<std::string>;
using enum http::status;

struct BoxOffice : testing::Test {
  enum class Fault { none, write_is_lost, reply_is_lost, outbox_is_no_stream };

  CommandReply store(const Words& words) {
    std::map<std::string, std::string>& hash = hashes[words[1]];
    if (words[0] == "HGET") return hash.contains(words[2]) ? hash[words[2]] : CommandReply();
    if (words[0] == "HLEN") return hash.size();
    if (words[0] == "HGETALL") {
      std::vector<CommandReply> elements;
      for (const auto& [field, value] : hash) elements.insert(elements.end(), {field, value});
      return CommandReply::from_array(elements);
    }

    if (fault == Fault::outbox_is_no_stream && words[0] == "XADD") return CommandReply::from_error("WRONGTYPE");
    if (fault == Fault::write_is_lost) throw std::system_error(redlease::Errc::unknown_outcome);
    if (words[0] == "XADD") outbox.emplace_back(words.begin() + 3, words.end());
    if (words[0] == "HINCRBY") hash[words[2]] = std::to_string(std::stoi(hash[words[2]]) + std::stoi(words[3]));
    if (words[0] == "HSET") hash[words[2]] = words[3];
    if (fault == Fault::reply_is_lost) throw std::system_error(redlease::Errc::unknown_outcome);
    return {};  // The service does not look at the replies to its writes.
  }

  Answer run(asio::awaitable<Answer> handler) {
    auto answer = asio::co_spawn(io, std::move(handler), asio::use_future);
    io.restart();
    io.run();
    return answer.get();
  }
  http::status put(const std::string& id, int seats) { return run(reserve(redis, "hamlet", id, seats)).status; }
  std::string page() { return run(status_page(redis, "hamlet")).text; }

  std::map<std::string, std::map<std::string, std::string>> hashes{{"show:{hamlet}", {{"free", "10"}}}};
  std::vector<Words> outbox;
  Fault fault{Fault::none};
  const redlease::Client client{"memory:", {.store = [this](const Words& words) { return store(words); }}};
  asio::io_context io;
  const redlease::AsioClient redis{client, io};
};

TEST_F(BoxOffice, EachIdReservesOnce) {
  EXPECT_EQ(put("r1", 10), created);
  EXPECT_EQ(put("r1", 10), ok);
  EXPECT_EQ(put("r1", 3), unprocessable_entity);
  EXPECT_EQ(put("r2", 1), conflict);
  EXPECT_EQ(page(), "free: 0\nreservations: 1");
  EXPECT_EQ(outbox, (std::vector<Words>{{"id", "r1", "seats", "10"}}));
}

TEST_F(BoxOffice, UnknownShowIsNotFound) {
  EXPECT_EQ(run(reserve(redis, "faust", "r1", 2)).status, not_found);
  EXPECT_EQ(run(status_page(redis, "faust")).status, not_found);
}

TEST_F(BoxOffice, RepeatFindsAnUnknownWriteThatHasRun) {
  fault = Fault::reply_is_lost;
  EXPECT_EQ(put("r1", 2), internal_server_error);
  fault = Fault::none;
  EXPECT_EQ(put("r1", 2), ok);
  EXPECT_EQ(page(), "free: 8\nreservations: 1");
  EXPECT_EQ(outbox.size(), 1U);
}

TEST_F(BoxOffice, RepeatRedoesAnUnknownWriteThatHasNotRun) {
  fault = Fault::write_is_lost;
  EXPECT_EQ(put("r1", 2), internal_server_error);
  fault = Fault::none;
  EXPECT_EQ(put("r1", 2), created);
  EXPECT_EQ(page(), "free: 8\nreservations: 1");
  EXPECT_EQ(outbox.size(), 1U);
}

TEST_F(BoxOffice, NoSeatIsTakenWithoutAnOutboxEntry) {
  fault = Fault::outbox_is_no_stream;
  EXPECT_EQ(put("r1", 2), internal_server_error);
  EXPECT_EQ(page(), "free: 10\nreservations: 0");
}

TEST_F(BoxOffice, BusyShowHasAStatusPageButTakesNoReservation) {
  const auto other_replica = client.acquire("lock:{hamlet}");
  EXPECT_EQ(put("r1", 2), service_unavailable);
  EXPECT_EQ(page(), "free: 10\nreservations: 0");
}
