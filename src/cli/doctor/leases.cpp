// The checks lease.*, which use a real Client to acquire, renew, hand over and release a test lease, and to write under
// it. The name of that lease is called the scratch key.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <stop_token>
#include <thread>

#include "cli/base/flags.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/sleep.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/observer.hpp"

namespace redlease::cli::doctor {
using namespace detail;
namespace {

using namespace std::chrono_literals;

constexpr Millis min_scratch_ttl{10'000};
constexpr std::size_t max_latency_samples = 200;
constexpr auto max_renewing_time = 2'000ms;

LeaseOptions scratch_options(const Probe& probe) {
  const Millis limit = std::clamp<Millis>(probe.left(), 100ms, probe.call_timeout());
  return {.ttl = std::max(min_scratch_ttl, limit * 3), .op_timeout = limit, .label = "redlease doctor"};
}

std::string_view checks_to_see(const std::error_code& code) {
  if (code == Errc::denied) return "see the checks acl.*";
  if (code == Errc::unsupported) return "see the checks topology.* and acl.lease";
  return "see the checks topology.*, durability.disk, memory.free and replication.replicas";
}

bool is_inconclusive(const Error& error) {
  return error.code == Errc::bad_reply || error.code == Errc::unknown_outcome || error.code == Errc::timed_out;
}

Verdict failed(std::string_view what, const Error& error) {
  if (is_inconclusive(error)) return unknown(fmt::format("{}: {}", what, user_message(error)));
  return fail(fmt::format("{}: {}", what, user_message(error)), "leases cannot be acquired or kept on this server now",
              std::string(checks_to_see(error.code)));
}

// Explains why scripts get no reply. If TIME still gets one, the likely cause is CLIENT PAUSE WRITE, which some
// failovers use and which holds back all scripts. Redis 6.0 can only pause all commands, so its pause is not
// recognized.
Verdict silent(Probe& probe) {
  if (!probe.time()) return probe.unknown();
  Verdict verdict = unknown("the server replies to TIME, but not to scripts: writes seem to be paused (CLIENT PAUSE)");
  verdict.risk = "nothing is granted, renewed or released, and leases expire meanwhile";
  verdict.fix = fmt::format(
      "{}. Otherwise find out who has paused the server. Ending the pause of a failover can give a lease two holders",
      abort_failover);
  return verdict;
}

Verdict cycle(Probe& probe) {
  if (probe.scripts_silent) return silent(probe);
  if (!probe.may_lease) return unknown("not tried: see acl.lease");
  Client client = probe.client();
  const LeaseKey key(probe.options().scratch_key);
  std::optional<Verdict> verdict;
  const auto no_lease = [&](Verdict why) {
    verdict = std::move(why);
    return std::optional<Lease>();
  };
  auto held = client.try_acquire<Lease>(key, scratch_options(probe))
                  .match([](Lease lease) { return std::optional(std::move(lease)); },
                         [&](Busy) { return no_lease(unknown("the scratch key is in use")); },
                         [&](Unknown u) { return no_lease(failed("acquire", u.error)); },
                         [&](Unavailable u) { return no_lease(failed("acquire", u.error)); });
  // Even a failed acquire may have written keys: its reply may have been lost, or its script refused halfway.
  probe.expire_scratch();
  if (!held) return *verdict;
  probe.leased = true;
  const Deadline end = deadline_in(std::min<Millis>(max_renewing_time, probe.left()));
  do {
    const Deadline before = LeaseClock::now();
    if (held->renew() != RenewOutcome::renewed) return failed("renew", held->last_error());
    probe.renewals.push_back(LeaseClock::now() - before);
  } while (probe.renewals.size() < max_latency_samples && LeaseClock::now() < end && !probe.stop().stop_requested());
  const auto seen = client.inspect(key);
  if (!seen.has_value()) return failed("inspect", seen.error());
  if (held->release() != ReleaseOutcome::released) return failed("release", held->last_error());
  return ok(fmt::format("acquired, renewed {}, inspected and released",
                        counted(static_cast<std::int64_t>(probe.renewals.size()), "time")));
}

// Records why a waiter had to poll for the lease instead of being notified.
struct PollingObserver final : Observer {
  void on_event(const Event& event) noexcept override {
    const MutexLock lock(mutex);
    if (event.kind == Event::Kind::polling) why = user_message(*event.error);
  }
  Mutex mutex;
  std::string why REDLEASE_GUARDED_BY(mutex);
};

Verdict handover(Probe& probe) {
  if (!probe.may_lease || probe.renewals.empty()) return unknown("not tried: see acl.lease and lease.cycle");
  if (!probe.may_queue) return unknown("not tried: see acl.queue");
  const auto observer = std::make_shared<PollingObserver>();
  Client client = probe.client({.observer = observer});
  const LeaseKey key(probe.options().scratch_key);
  auto held = client.try_acquire<Lease>(key, scratch_options(probe)).lease();
  if (!held) return unknown("the scratch lease could not be acquired a second time");
  probe.expire_scratch();
  LeaseOptions waiting = scratch_options(probe);
  waiting.wait = *waiting.op_timeout;
  bool acquired = false;
  Deadline at{};
  std::jthread waiter([&] {
    auto next = client.try_acquire<Lease>(key, waiting, probe.stop()).lease();
    at = LeaseClock::now();
    acquired = next.has_value();
    if (next) next->release();
  });
  for (const Deadline end = deadline_in(waiting.wait); LeaseClock::now() < end && !probe.stop().stop_requested();) {
    const auto seen = client.inspect(key);
    if (!seen.has_value() || seen.value().waiters > 0) break;
    std::this_thread::sleep_for(5ms);
  }
  const Deadline released = LeaseClock::now();
  held->release();
  waiter.join();
  probe.expire_scratch();
  if (!acquired) return unknown("the waiter did not get the lease in time");
  const MutexLock lock(observer->mutex);
  if (!observer->why.empty()) {
    return warn("the waiter could not be woken: " + observer->why,
                "waiters have to poll, which delays a hand-over by up to several seconds; safety is not affected",
                "see acl.wake; a proxy that does not forward PUBLISH and SUBSCRIBE has the same effect");
  }
  return ok("a waiter got the lease " + show(Micros(std::max(at - released, LeaseClock::duration::zero()))) +
            " after its release");
}

Verdict update(Probe& probe) {
  if (!probe.may_lease || probe.renewals.empty()) return unknown("not tried: see acl.lease and lease.cycle");
  // The Client would repeat an unanswered write for longer than doctor may take. But a write that is stopped in flight
  // leaves its record behind, so it always gets a second, and a signal does not stop it.
  std::stop_source stop;
  const Deadline end = deadline_in(std::clamp<Millis>(probe.left(), 1s, 2 * probe.call_timeout()));
  const std::jthread timer([&](const std::stop_token& done) {
    sleep_until(end, done);
    stop.request_stop();
  });
  const std::string key = probe.scratch_data_key();
  const auto decide = [&](const Replies&) -> Commands { return {{"SET", key, "doctor", "PX", 60'000}}; };
  const Result<Replies> written = probe.client().update(LeaseKey(probe.options().scratch_key), {{"GET", key}}, decide,
                                                        scratch_options(probe), stop.get_token());
  probe.expire_scratch();
  if (written.has_value()) return ok("read and wrote a key under the lease");
  const Error& error = written.error();
  const std::string found = "update: " + user_message(error);
  if (stop.stop_requested() || is_inconclusive(error) || error.code == Errc::busy) return unknown(found);
  return warn(found, "read, write and update fail on this server; leases are not affected",
              fmt::format("{}; if you use none of these calls, add --accept lease.update", checks_to_see(error.code)));
}

Verdict latency(Probe& probe) {
  std::string_view of = "renewal";
  std::vector<LeaseClock::duration> times = probe.renewals;
  if (times.empty()) {
    of = "request";
    for (const Deadline end = deadline_in(1s); times.size() < max_latency_samples && LeaseClock::now() < end;) {
      const auto sample = probe.time();
      if (!sample) break;
      times.push_back(sample->round_trip());
    }
  }
  if (times.empty()) return probe.unknown();
  std::ranges::sort(times);
  const auto p99 = times[(times.size() * 99 + 99) / 100 - 1];
  const Millis limit = probe.op_timeout();
  const std::string found =
      fmt::format("{}: p50 {}, p99 {}; op_timeout {}, ttl {}", counted(static_cast<std::int64_t>(times.size()), of),
                  show(Micros(times[times.size() / 2])), show(Micros(p99)), show(limit), show(probe.options().ttl));
  if (p99 * 2 < limit) return ok(found);
  const Millis needed = std::chrono::ceil<Millis>(p99 * 4);
  const std::string fix = fmt::format(
      "use an op_timeout of at least {} and a ttl of at least {}, or a closer or less busy server (SLOWLOG GET)",
      show(needed), show(needed * 3));
  if (p99 < limit) {
    return warn(found, "with a little more load, requests time out: outcomes are unknown and renewals late", fix);
  }
  return fail(found, "requests time out: outcomes are unknown, and leases expire because renewals fail", fix);
}

Verdict scratch(Probe& probe) {
  if (!probe.wrote_scratch()) return unknown("nothing was written, so nothing was removed");
  if (probe.remove_scratch())
    return probe.leased ? ok("removed") : unknown("no lease was acquired, and no keys are left");
  const Millis left = probe.scratch_remaining();
  return warn("the scratch keys could not be removed: " + probe.last_error(), "harmless keys remain for a while",
              left > 0ms ? fmt::format("none needed: they expire in {}", show(left)) : "none needed: they expire");
}

}  // namespace

std::span<const Check> lease_checks() {
  static constexpr std::array<Check, 5> checks{{{"lease.cycle", cycle, "leases may not work here at all"},
                                                {"lease.handover", handover},
                                                {"lease.update", update},
                                                {"lease.latency", latency},
                                                {"lease.scratch", scratch}}};
  return checks;
}

}  // namespace redlease::cli::doctor
