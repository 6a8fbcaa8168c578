// A job that ends before Prometheus could scrape it. It leaves its metrics in a file, from which the node exporter's
// textfile collector takes them.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>

using namespace std::chrono_literals;

namespace {

void work(const std::shared_ptr<redlease::Metrics>& metrics) {
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url, {.observer = metrics}};
  const auto lease = redis.acquire("report:monthly", {.ttl = 30s, .wait = 5s});
  lease.ensure_held();
  std::println("report written, fence {}", lease.fencing_token());
}  // Destroying the Client delivers its last events, so the metrics are complete after this.

// The collector must never see half a file, so the new one replaces the old one in one step.
void save(const redlease::Metrics& metrics, const std::filesystem::path& path) {
  std::filesystem::path unfinished = path;
  unfinished += ".new";  // the collector reads only files that end in .prom
  std::ofstream file{unfinished};
  file << metrics.to_prometheus(R"(task="report")");  // the label tells this job's numbers from those of other jobs
  file.close();
  if (!file) throw std::runtime_error("cannot write " + unfinished.string());
  std::filesystem::rename(unfinished, path);
}

}  // namespace

int main(int argc, char** argv) try {
  const auto metrics = std::make_shared<redlease::Metrics>();
  int status = EXIT_SUCCESS;
  try {
    work(metrics);
  } catch (const std::system_error& error) {  // Save the metrics after a failed acquire or a lost lease too.
    std::println(stderr, "{}", error.what());
    status = EXIT_FAILURE;
  }
  save(*metrics, argc > 1 ? argv[1] : "redlease.prom");
  return status;
} catch (const std::exception& error) {
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
