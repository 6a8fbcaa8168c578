// Makes one transfer. If it fails, run it again with the same id.
#include "bank.hpp"

#include <charconv>
#include <cstdio>
#include <exception>
#include <print>
#include <string_view>

int main(int argc, char** argv) try {
  if (argc != 6) throw std::invalid_argument("usage: bank URL ID FROM TO AMOUNT");
  const std::string_view digits = argv[5];
  std::int64_t amount = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), amount);
  if (error != std::errc{} || *end != '\0') throw std::invalid_argument("the amount must be a whole number below 2^63");
  const redlease::Client redis{argv[1]};
  const bool moved = transfer(redis, argv[2], argv[3], argv[4], amount);
  std::println("{}", moved ? "transferred" : "not enough money");
} catch (const std::exception& error) {
  std::println(stderr, "{}", error.what());
  return 1;
}
