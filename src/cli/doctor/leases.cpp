// A lease on the scratch key, from its grant to its end, by the library itself.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <thread>

#include "cli/doctor/exam.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/input/flags.hpp"
#include "cli/input/quantity.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/observer.hpp"

namespace redlease::cli::doctor {
using namespace detail;
namespace {

using namespace std::chrono_literals;

constexpr Millis scratch_ttl{10'000};  // at least
constexpr std::size_t renewals = 200;
constexpr auto renewing = 2'000ms;  // at most

LeaseOptions scratch_options(const Exam& exam) {
  const Millis limit = std::clamp<Millis>(exam.left(), 100ms, exam.call_timeout());
  return {.ttl = std::max(scratch_ttl, limit * 3), .wait = limit, .op_timeout = limit, .label = "redlease doctor"};
}

std::string_view cure(const std::error_code& code) {
  if (code == Errc::denied) return "see the findings acl.*";
  if (code == Errc::unsupported) return "see the findings topology.* and acl.lease";
  return "see the findings topology.*, durability.disk, memory.room and replication.replicas";
}

Verdict failed(std::string_view what, const Error& error) {
  if (error.code == Errc::bad_reply || error.code == Errc::unknown_outcome || error.code == Errc::timed_out) {
    return unknown(fmt::format("{}: {}", what, user_message(error)));
  }
  return fail(fmt::format("{}: {}", what, user_message(error)), "leases cannot be acquired or kept on this server now",
              std::string(cure(error.code)));
}

// CLIENT PAUSE WRITE holds back commands that may write, and so all scripts. Some failovers use it. Servers that have
// no CLIENT UNPAUSE (Redis 6.0) hold back TIME as well, and are not found here.
Verdict silent(Exam& exam) {
  if (!exam.time()) return exam.unknown();
  Verdict verdict = unknown("the server answers TIME, but no script: writes seem to be paused (CLIENT PAUSE)");
  verdict.risk = "nothing is granted, renewed or released, and leases run out meanwhile";
  verdict.fix = "`CLIENT UNPAUSE`, unless a failover is under way, which ends the pause";
  return verdict;
}

Verdict cycle(Exam& exam) {
  if (exam.scripts_silent) return silent(exam);
  if (!exam.may_lease) return unknown("not tried: see acl.lease");
  Client client = exam.client();
  const LeaseKey key(exam.options().scratch_key);
  std::optional<Verdict> verdict;
  auto held = client.try_acquire(key, scratch_options(exam))
                  .match([](Lease lease) { return std::optional(std::move(lease)); },
                         [&](Busy) { return verdict = unknown("the scratch key is in use"), std::optional<Lease>(); },
                         [&](Unknown u) { return verdict = failed("acquire", u.error), std::optional<Lease>(); },
                         [&](Unavailable u) { return verdict = failed("acquire", u.error), std::optional<Lease>(); });
  exam.expire_scratch();  // of one in doubt too, and what a refused one may have written before the refusal
  if (!held) return *verdict;
  exam.leased = true;
  const Deadline end = deadline_in(std::min<Millis>(renewing, exam.left()));
  do {
    const Deadline before = LeaseClock::now();
    if (held->renew() != RenewOutcome::renewed) return failed("renew", held->last_error());
    exam.renewals.push_back(LeaseClock::now() - before);
  } while (exam.renewals.size() < renewals && LeaseClock::now() < end && !exam.stop().stop_requested());
  const auto seen = client.inspect(key);
  if (!seen.has_value()) return failed("inspect", seen.error());
  if (held->release() != ReleaseOutcome::released) return failed("release", held->last_error());
  return ok(fmt::format("taken, renewed {}, looked at and released",
                        counted(static_cast<std::int64_t>(exam.renewals.size()), "time")));
}

struct PollingObserver final : Observer {
  void on_event(const Event& event) noexcept override {
    const MutexLock lock(mutex);
    if (event.kind == Event::Kind::polling) why = user_message(*event.error);
  }
  Mutex mutex;
  std::string why REDLEASE_GUARDED_BY(mutex);
};

Verdict handover(Exam& exam) {
  if (!exam.may_lease || exam.renewals.empty()) return unknown("not tried: see acl.lease and lease.cycle");
  if (!exam.may_queue) return unknown("not tried: see acl.queue");
  const auto observer = std::make_shared<PollingObserver>();
  Client client = exam.client({.observer = observer});
  const LeaseKey key(exam.options().scratch_key);
  auto held = client.try_acquire(key, scratch_options(exam)).lease();
  if (!held) return unknown("the scratch lease was not to be had a second time");
  exam.expire_scratch();
  bool acquired = false;
  Deadline at{};
  std::jthread waiter([&] {
    auto next = client.acquire(key, scratch_options(exam), exam.stop()).lease();
    at = LeaseClock::now();
    acquired = next.has_value();
    if (next) next->release();
  });
  for (const Deadline end = deadline_in(scratch_options(exam).wait);
       LeaseClock::now() < end && !exam.stop().stop_requested();) {
    const auto seen = client.inspect(key);
    if (!seen.has_value() || seen.value().waiters > 0) break;
    std::this_thread::sleep_for(5ms);
  }
  const Deadline released = LeaseClock::now();
  held->release();
  waiter.join();
  exam.expire_scratch();
  if (!acquired) return unknown("the waiter did not get it in time");
  const MutexLock lock(observer->mutex);
  if (!observer->why.empty()) {
    return warn("the waiter could not be woken: " + observer->why,
                "turns are kept until the waiter asks, up to several seconds; leases are as safe as ever",
                "see acl.wake; a proxy that does not pass PUBLISH and SUBSCRIBE on has the same effect");
  }
  return ok("a waiter had it " + show(Micros(std::max(at - released, LeaseClock::duration::zero()))) +
            " after its release");
}

Verdict latency(Exam& exam) {
  std::string_view of = "renewal";
  std::vector<LeaseClock::duration> times = exam.renewals;
  if (times.empty()) {
    of = "call";
    for (const Deadline end = deadline_in(1s); times.size() < renewals && LeaseClock::now() < end;) {
      const auto sample = exam.time();
      if (!sample) break;
      times.push_back(sample->round_trip());
    }
  }
  if (times.empty()) return exam.unknown();
  std::sort(times.begin(), times.end());
  const auto p99 = times[(times.size() * 99 + 99) / 100 - 1];
  const Millis limit = exam.op_timeout();
  const std::string found =
      fmt::format("{}: half took up to {}, 99 % up to {}; op_timeout {}, ttl {}",
                  counted(static_cast<std::int64_t>(times.size()), of), show(Micros(times[times.size() / 2])),
                  show(Micros(p99)), show(limit), show(exam.options().ttl));
  if (p99 * 2 < limit) return ok(found);
  const Millis needed = std::chrono::ceil<Millis>(p99 * 4);
  const std::string fix = fmt::format(
      "an op_timeout of at least {}, so a ttl of at least {}; or a server that is nearer or less busy (SLOWLOG GET)",
      show(needed), show(needed * 3));
  if (p99 < limit) {
    return warn(found, "a little more load and calls end without an answer: unknown outcomes, late renewals", fix);
  }
  return fail(found, "calls end before the answer is there: unknown outcomes, and leases lost for want of renewals",
              fix);
}

Verdict scratch(Exam& exam) {
  if (!exam.wrote_scratch()) return unknown("nothing was written, so nothing was removed");
  if (exam.remove_scratch())
    return exam.leased ? ok("removed") : unknown("no lease was taken, and nothing is left of it");
  const Millis left = exam.scratch_remaining();
  return warn("the scratch keys could not be removed: " + exam.last_error(), "they stay for a while, in nobody's way",
              left > 0ms ? fmt::format("nothing is to be done: they expire in {}", show(left))
                         : "nothing is to be done: they expire");
}

}  // namespace

std::span<const Check> lease_checks() {
  static constexpr std::array<Check, 4> checks{{{"lease.cycle", cycle, "leases may not work here at all"},
                                                {"lease.handover", handover},
                                                {"lease.latency", latency},
                                                {"lease.scratch", scratch}}};
  return checks;
}

}  // namespace redlease::cli::doctor
