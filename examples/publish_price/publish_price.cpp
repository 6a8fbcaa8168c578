// Asks for the price of tea, and publishes it under a lease.
#include "publish_price.hpp"

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

// This question stands for your work. The lease is held for as long as you take to answer.
static std::string ask_for_price() {
  std::println("What does tea cost?");
  std::fflush(stdout);
  std::string price;
  if (!std::getline(std::cin, price)) throw std::runtime_error("no price was entered");
  return price;
}

int main() try {
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  const redlease::Client redis{url};
  const bool published = publish_price(redis, "tea", ask_for_price);
  std::println("{}", published ? "Published." : "Skipped: another process is publishing the price.");
  return EXIT_SUCCESS;
} catch (const std::exception& error) {
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
