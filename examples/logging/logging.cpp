// Sends the events of a Client to spdlog, and counts them too.
#include <spdlog/spdlog.h>

#include <chrono>
#include <cstdlib>
#include <exception>
#include <memory>
#include <redlease/redlease.hpp>
#include <string_view>

using namespace std::chrono_literals;

static void write_to_spdlog(redlease::Logger::Level level, std::string_view line) {
  switch (level) {
    case redlease::Logger::Level::debug: return spdlog::debug("lease {}", line);
    case redlease::Logger::Level::info: return spdlog::info("lease {}", line);
    case redlease::Logger::Level::warning: return spdlog::warn("lease {}", line);
    case redlease::Logger::Level::error: return spdlog::error("lease {}", line);
  }
}

int main() try {
  const auto logger = std::make_shared<redlease::Logger>(write_to_spdlog);
  const auto metrics = std::make_shared<redlease::Metrics>();
  const char* url = std::getenv("REDLEASE_URL");
  const redlease::Client redis{url != nullptr ? url : "redis://127.0.0.1:6379", {.observer = {metrics, logger}}};

  const auto lease = redis.try_acquire("invoices", {.ttl = 30s, .label = "nightly run"});
  if (!lease) {
    spdlog::info("no invoices tonight: {}", lease.outcome());  // fmt can format redlease's enums.
    return EXIT_SUCCESS;
  }
  spdlog::info("sending invoices with fence {}", redlease::to_integer(lease->fencing_token()));
} catch (const std::exception& error) {  // The URL is invalid.
  spdlog::error(error.what());
  return EXIT_FAILURE;
}
