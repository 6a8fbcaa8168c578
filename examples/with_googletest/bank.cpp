// Makes one transfer. If it fails, run it again with the same id.
#include "bank.hpp"

#include <exception>
#include <iostream>

int main(int argc, char** argv) try {
  if (argc != 6) throw std::invalid_argument("usage: bank URL ID FROM TO AMOUNT");
  std::size_t digits = 0;
  const long long amount = std::stoll(argv[5], &digits);
  if (argv[5][digits] != '\0') throw std::invalid_argument("the amount must be a whole number");
  const redlease::Client redis{argv[1]};
  Data data{argv[1]};
  const bool moved = transfer(redis, data, argv[2], argv[3], argv[4], amount);
  std::cout << (moved ? "transferred\n" : "not enough money\n");
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
