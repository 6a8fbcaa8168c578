// The checks clock.*, which compare the time and the rate of the server's clock with those of this host's clock.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <thread>

#include "cli/base/quantity.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"

namespace redlease::cli::doctor {
namespace {

using namespace std::chrono_literals;
using std::chrono::microseconds;

constexpr double drift = 0.01;  // the default of ClientOptions::drift
constexpr std::string_view managed_rate =
    "check this host's clock. If that is right, raise ClientOptions::drift and report the difference to your provider";

// Returns for how long to measure the clock's rate. The measurement may be off by one round trip. Over the time of 400
// round trips, that is an error of 0.25 %, or a quarter of the allowed drift. The result is kept between 1 s and 5 s.
LeaseClock::duration window(LeaseClock::duration round_trip) {
  return std::clamp<LeaseClock::duration>(round_trip * 400, 1s, 5s);
}

double micros(LeaseClock::duration d) { return std::chrono::duration<double, std::micro>(d).count(); }

Verdict offset(Probe& probe) {
  const auto sample = probe.best_time(9);
  if (!sample) return probe.unknown();
  const double off = static_cast<double>(sample->server - sample->here), error = micros(sample->round_trip()) / 2;
  const auto size = [](double us) {
    const double unit = std::abs(us) < 60e6 ? 1e3 : 1e6;  // from a minute on, round to whole seconds
    return show(Millis(std::llround(std::abs(us) / unit) * std::llround(unit / 1e3)));
  };
  if (std::abs(off) - error < 1e6) {
    return ok(fmt::format("{} {} this host's, give or take {}", size(off), off < 0 ? "behind" : "ahead of",
                          show(Micros(error))));
  }
  return warn(
      fmt::format("the server's clock is {} {} this host's", size(off), off < 0 ? "behind" : "ahead of"),
      "one of the two clocks is wrong. Leases do not depend on the offset, but if the server's clock is "
      "stepped, they expire early (forward) or late (backward)",
      probe.advise("run chrony or ntpd on both hosts, set to slew the clock and never step it while the server runs",
                   "run chrony or ntpd on this host, and report an offset that remains to your provider"));
}

// Compares how far the two clocks have advanced since the Probe connected. This is the last check of a server, so that
// the time which the other checks took counts towards the measurement.
Verdict rate(Probe& probe) {
  const auto& first = probe.first_time();
  if (!first) {
    probe.time();  // asks again, so that last_error() says why TIME fails
    return probe.unknown();
  }
  if (micros(first->round_trip()) / micros(window(first->round_trip())) > drift / 2) {
    return unknown(
        fmt::format("a round trip takes {}: too long to measure the rate", show(Micros(first->round_trip()))));
  }
  while (LeaseClock::now() - first->after < window(first->round_trip()) && !probe.stop().stop_requested())
    std::this_thread::sleep_for(20ms);
  const auto last = probe.best_time(9);
  if (!last) return probe.unknown();
  const double here = micros((last->before - first->before) + (last->after - first->after)) / 2;
  const auto there = static_cast<double>(last->server - first->server);
  const double error = micros(first->round_trip() + last->round_trip()) / 2 / here;
  const double off = there / here - 1;
  const std::string found = fmt::format("{:+.2f} % against this host's, give or take {:.2f} %", off * 100, error * 100);
  if (error > drift / 2) return unknown(found + ": round trips are too slow for a better measurement");
  if (std::abs(off) - error > drift) {
    return fail(
        "the server's clock runs at " + found,
        "the clock was stepped, or drifts by more than the 1 % that holders allow for: a lease may expire "
        "before its holder expects it",
        probe.advise(
            "let chrony or ntpd slew slowly (maxslewrate) and never step; set ClientOptions::drift higher than the "
            "difference",
            managed_rate));
  }
  if (std::abs(off) - error > drift / 2) {
    return warn(
        "the server's clock runs at " + found, "that is more than half of the 1 % drift that holders allow for",
        probe.advise("let chrony or ntpd slew more slowly (maxslewrate), or raise ClientOptions::drift", managed_rate));
  }
  return ok(found);
}

}  // namespace

std::span<const Check> clock_checks() {
  static constexpr std::array<Check, 2> checks{{{"clock.offset", offset}, {"clock.rate", rate}}};
  return checks;
}

}  // namespace redlease::cli::doctor
