// The handlers of a service that reserves seats. They know nothing of sockets, so box_office_test.cpp can call them.
// The name of a show is the hash tag of its keys, which puts them into one slot of a cluster.
#pragma once
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/http/status.hpp>
#include <chrono>
#include <cstdio>
#include <format>
#include <print>
#include <redlease/boost_asio.hpp>
#include <string>

namespace asio = boost::asio;
namespace http = boost::beast::http;

struct Answer {
  http::status status{http::status::internal_server_error};
  std::string text;
};

// Reserves seats at most once for each id, however often the request is repeated.
inline asio::awaitable<Answer> reserve(redlease::AsioClient redis, std::string show, std::string id, int seats) {
  using namespace std::chrono_literals;
  using enum http::status;
  const std::string tag = "{" + show + "}";
  Answer answer;
  const auto decide = [&](const redlease::Replies& old) -> redlease::Commands {
    const redlease::CommandReply &free_seats = old[0], &earlier = old[1];
    if (earlier == seats) {
      answer = {ok, "reserved before"};
    } else if (!earlier.is_nil()) {
      answer = {unprocessable_entity, "this id belongs to another reservation"};
    } else if (free_seats.is_nil()) {
      answer = {not_found, "no such show"};
    } else if (free_seats.integer() < seats) {
      answer = {conflict, "too few free seats"};
    } else {
      answer = {created, "reserved"};
      // Redis does not roll back. The reads have checked the types of both hashes, so the unchecked XADD comes first.
      return {{"XADD", "outbox:" + tag, "*", "id", id, "seats", seats},
              {"HINCRBY", "show:" + tag, "free", -seats},
              {"HSET", "reservations:" + tag, id, seats}};
    }
    return {};
  };
  const redlease::Commands reads{{"HGET", "show:" + tag, "free"}, {"HGET", "reservations:" + tag, id}};
  const auto result = co_await redis.async_update("lock:" + tag, reads, decide, {.wait = 1s}, asio::use_awaitable);
  if (result.has_value()) co_return answer;

  std::println(stderr, "{}", result.error());
  if (result.error().may_have_written) co_return Answer{internal_server_error, "unknown, so repeat with the same id"};
  co_return Answer{service_unavailable, "nothing was changed, so repeat with the same id"};
}

// This only shows the data, so it takes no lease. Its reads are one atomic step, and therefore agree with each other.
inline asio::awaitable<Answer> status_page(redlease::AsioClient redis, std::string show) {
  const std::string tag = "{" + show + "}";
  const redlease::Commands reads{{"HGETALL", "show:" + tag}, {"HLEN", "reservations:" + tag}};
  const auto result = co_await redis.async_read(reads, asio::use_awaitable);
  if (!result.has_value()) {
    std::println(stderr, "{}", result.error());
    co_return Answer{http::status::service_unavailable, "try again later"};
  }
  const redlease::Replies& replies = result.value();
  std::string page;
  for (const auto& [field, value] : replies[0].fields()) page += std::format("{}: {}\n", field, value);
  if (page.empty()) co_return Answer{http::status::not_found, "no such show"};
  co_return Answer{http::status::ok, std::format("{}reservations: {}", page, replies[1])};
}
