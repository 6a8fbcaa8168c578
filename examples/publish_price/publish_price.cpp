// Asks for the price of tea, and publishes it under a lease.
#include "publish_price.hpp"

#include <cstdlib>
#include <exception>
#include <iostream>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

// This question stands for your work. The lease is held for as long as you take to answer.
static std::string ask_for_price() {
  std::cout << "What does tea cost?" << std::endl;
  std::string price;
  if (!std::getline(std::cin, price)) throw std::runtime_error("no price was entered");
  return price;
}

int main() try {
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  const redlease::Client redis{url};
  const bool published = publish_price(redis, "tea", ask_for_price);
  std::cout << (published ? "Published.\n" : "Skipped: another process is publishing the price.\n");
  return EXIT_SUCCESS;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
