// A nightly job that cron starts on several machines. One runs it, and the others learn how it went.
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <exception>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

namespace {

std::string local_date() {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  std::array<char, 16> date{};
  return {date.data(), std::strftime(date.data(), date.size(), "%F", localtime_r(&now, &local))};
}

// Cron passes no arguments. To repeat a failed run, name its period and allow one more attempt: cron_job 2027-03-28 2
redlease::OnceOptions options_from(int argc, char** argv) {
  if (argc == 1) return {.period_id = local_date()};
  if (argc != 3) throw std::invalid_argument("usage: cron_job [PERIOD ATTEMPTS]");
  return {.period_id = argv[1], .attempts = static_cast<std::uint32_t>(std::stoul(argv[2]))};
}

int send_invoices(const redlease::LeaseGuard& lease, const redlease::RunRecord& run) {
  for (int number = 1; number <= 3; ++number) {
    lease.ensure_held();  // throws LeaseLost if the lease was lost
    std::println("invoice {} of {}", number, run.period);
  }
  return EXIT_SUCCESS;
}

}  // namespace

int main(int argc, char** argv) {
  const char* url = std::getenv("REDLEASE_URL");
  try {
    // With localhost as a default, each machine would run the job, since cron does not pass on a shell's variables.
    if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
    redlease::Client redis{url};
    const redlease::OnceOptions nightly = options_from(argc, argv);
    // Wait for longer than the job takes, so that the other machines learn its result.
    const auto result = redlease::run_once(redis, "cron:invoices", nightly, {.wait = 10s}, send_invoices);
    if (result.done()) return EXIT_SUCCESS;  // The job has succeeded, here or on another machine.
    std::println(stderr, "{}", result.message);
  } catch (const std::exception& error) {  // run_once passes on any exception that the job throws.
    std::println(stderr, "The job has failed: {}", error.what());
  }
  return EXIT_FAILURE;
}
