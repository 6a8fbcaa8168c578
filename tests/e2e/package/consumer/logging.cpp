#include <spdlog/spdlog.h>

#include <redlease/redlease.hpp>

int main() {
  redlease::Client client{"memory:"};
  const redlease::LeaseGuard first{client, "report"};
  try {
    const redlease::LeaseGuard second{client, "report"};
  } catch (const redlease::AcquireError& error) {
    spdlog::info("skipped: {}", error.what());
  }
}
