#pragma once
#include <chrono>
#include <cstdint>
#include <format>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

// Returns true if the money has moved, now or in an earlier call with this id, and false if `from` has too little.
inline bool transfer(const redlease::Client& redis, const std::string& id, const std::string& from,
                     const std::string& to, std::int64_t amount) {
  if (from == to || amount < 1) throw std::invalid_argument("a transfer needs two accounts and a positive amount");
  const std::string id_key = "transfer:" + id, from_key = "balance:" + from, to_key = "balance:" + to;
  const std::string record = std::format("{} from {:?} to {:?}", amount, from, to);
  bool has_enough = true;
  const auto decide = [&](const redlease::Replies& old) -> redlease::Commands {
    if (old[0] == record) return {};  // An earlier call has moved the money.
    if (!old[0].is_nil()) throw std::invalid_argument(std::format("the id {:?} has moved {}", id, old[0].text()));
    const std::int64_t from_balance = old[1].integer_or(0), to_balance = old[2].integer_or(0);
    has_enough = from_balance >= amount;
    if (!has_enough) return {};
    if (to_balance > INT64_MAX - amount) throw std::invalid_argument(std::format("{:?} would overflow", to_key));
    // One command writes everything, since Redis would not undo a first command if a second one failed.
    return {{"MSET", from_key, from_balance - amount, to_key, to_balance + amount, id_key, record}};
  };
  const auto both = redlease::multi_lease("lock:" + from, "lock:" + to);
  redis.update(both, {{"GET", id_key}, {"GET", from_key}, {"GET", to_key}}, decide, {.wait = 10s}).value();
  return has_enough;
}
