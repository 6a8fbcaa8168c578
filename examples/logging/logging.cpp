// Sends the events of a Client to spdlog, and counts them too.
#include <spdlog/spdlog.h>

#include <chrono>
#include <cstdlib>
#include <exception>
#include <memory>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string_view>

using namespace std::chrono_literals;

// The returned function shares the ownership of its logger, because it may still be called after spdlog::shutdown().
static redlease::Logger::Sink write_to(const std::shared_ptr<spdlog::logger>& log) {
  return [log](redlease::Logger::Level level, std::string_view line) {
    switch (level) {
      case redlease::Logger::Level::debug: return log->debug("lease {}", line);
      case redlease::Logger::Level::info: return log->info("lease {}", line);
      case redlease::Logger::Level::warning: return log->warn("lease {}", line);
      case redlease::Logger::Level::error: return log->error("lease {}", line);
    }
  };
}

int main() try {
  const auto logger = std::make_shared<redlease::Logger>(write_to(spdlog::default_logger()));
  const auto metrics = std::make_shared<redlease::Metrics>();
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  const redlease::Client redis{url, {.observer = {metrics, logger}}};

  const redlease::AcquireResult result = redis.try_acquire("invoices", {.ttl = 30s, .label = "nightly run"});
  if (result.busy()) {
    spdlog::info("no invoices tonight: {}", result.outcome());  // fmt can format redlease's enums.
    return EXIT_SUCCESS;
  }
  const redlease::LeaseGuard& lease = *result;  // throws if the acquire has failed
  spdlog::info("sending invoices with fence {}", lease.fencing_token());
} catch (const std::exception& error) {  // The URL is invalid, or the acquire has failed.
  spdlog::error(error.what());
  return EXIT_FAILURE;
}
