// Tests the crontab line and the hourly id that the docs recommend, by simulating daylight saving time.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <iterator>
#include <regex>
#include <set>
#include <stdexcept>
#include <string>

#include "redlease/detail/lease/once_rules.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

std::string first_cron_line(const std::string& page) {
  std::ifstream file(REDLEASE_SOURCE_DIR "/docs/" + page);
  const std::regex cron_line(R"(^[0-9*][^a-z]* redlease run .*)");
  for (std::string line; std::getline(file, line);) {
    if (std::regex_match(line, cron_line)) return line;
  }
  throw std::runtime_error(page + " has no crontab line");
}

// Returns what the pattern's first group matches in the line, or an empty string if there is no match.
std::string find(const std::string& line, const char* pattern) {
  std::smatch match;
  return std::regex_search(line, match, std::regex(pattern)) ? match.str(1) : "";
}

// Returns the period options that the crontab line passes to the tool if cron starts it at this time.
OnceOptions options_at(const std::string& line, std::time_t time) {
  static const std::regex escaped_percent(R"(\\%)");
  const std::string format = find(line, R"re(--period-id "\$\(date (?:-u )?\+((\\%\w|[-:T])+)\)")re");
  if (!format.empty()) {
    const bool is_utc = line.find("date -u") != std::string::npos;
    std::tm fields{};
    std::array<char, 64> id{};
    std::strftime(id.data(), id.size(), std::regex_replace(format, escaped_percent, "%").c_str(),
                  is_utc ? ::gmtime_r(&time, &fields) : ::localtime_r(&time, &fields));
    return {.period_id = id.data()};
  }
  return {.period = std::chrono::days(std::stoi(find(line, R"(--once-per (\d+)d )"))),
          .offset = std::chrono::hours(std::stoi("0" + find(line, R"(--period-offset (\d+)h )")))};
}

// Returns the days of 2027 on which the job does not run exactly once. It simulates three machines that start the line
// ten minutes apart.
std::string bad_days(const std::string& line, const char* zone) {
  ::setenv("TZ", zone, 1);
  ::tzset();
  const int minute = std::stoi(line), hour = std::stoi(find(line, R"(^\d+ (\d+) \* \* \* )"));
  std::string days, last_period;
  std::set<long> utc_offsets;
  for (int day = 1; day <= 365; ++day) {
    std::tm local{};
    local.tm_year = 2027 - 1900;
    local.tm_mday = day;
    local.tm_hour = hour;
    local.tm_min = minute;
    local.tm_isdst = -1;
    const std::time_t fired = std::mktime(&local);
    utc_offsets.insert(local.tm_gmtoff);
    int runs = 0;
    for (const std::time_t time : {fired - 600, fired, fired + 600}) {
      const OnceOptions options = options_at(line, time);
      const std::string period = detail::period_at(detail::ServerTime(std::chrono::seconds(time)), options).name;
      if (period <= last_period) continue;
      last_period = period;
      ++runs;
    }
    if (runs != 1) days += std::to_string(local.tm_mon + 1) + "-" + std::to_string(local.tm_mday) + " ";
  }
  ::unsetenv("TZ");
  ::tzset();
  EXPECT_EQ(utc_offsets.size(), 2U) << zone << " has no daylight saving. Is tzdata installed?";
  return days;
}

// Returns how many starts of an hourly job are skipped on the day on which the clocks go back in London.
int skipped_hours(const std::string& line) {
  ::setenv("TZ", "Europe/London", 1);
  ::tzset();
  const std::chrono::sys_days day = std::chrono::year(2027) / 10 / 31;
  std::string last_period;
  int skipped = 0;
  for (auto time = day - 1h; time < day + 24h; time += 1h) {
    const std::string period =
        detail::period_at(time, options_at(line, std::chrono::system_clock::to_time_t(time))).name;
    if (period <= last_period) ++skipped;
    last_period = period;
  }
  ::unsetenv("TZ");
  ::tzset();
  return skipped;
}

TEST(CronLine, DocumentedLineRunsOnceOnEachDayOfTheYear) {
  const std::string line = first_cron_line("cookbook/cron-job.md");
  EXPECT_EQ(first_cron_line("tool.md"), line);
  for (const char* zone : {"Europe/London", "America/New_York", "Australia/Sydney"})
    EXPECT_EQ(bad_days(line, zone), "") << zone;
}

TEST(CronLine, PeriodThatBeginsAtTheTimeOfCronSkipsADay) {
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "3-28 ",
                      bad_days("0 3 * * * redlease run a --once-per 1d --period-offset 3h -- b", "Europe/London"));
}

TEST(CronLine, DocumentedHourlyIdSkipsNoRunWhenTheClocksGoBack) {
  std::ifstream file(REDLEASE_SOURCE_DIR "/docs/cookbook/cron-job.md");
  const std::string page(std::istreambuf_iterator<char>(file), {});
  EXPECT_EQ(skipped_hours(find(page, "`(--period-id [^`]+)` for an hourly job")), 0);
}

TEST(CronLine, HourlyIdInLocalTimeSkipsARun) { EXPECT_EQ(skipped_hours(R"sh(--period-id "$(date +\%FT\%H)")sh"), 1); }

}  // namespace
}  // namespace redlease
