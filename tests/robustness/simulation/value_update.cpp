#include "value_update.hpp"

#include "history.hpp"
#include "redlease/fenced.hpp"

namespace redlease::sim {

void update_value(const Worker& worker, const Call& call, const LeaseOptions& options, const LeaseGuard& guard) {
  const std::string key = "data:" + call.key;
  const FencingToken fence = options.fenced ? guard.fencing_token() : FencingToken{0};
  std::string accepted;
  int number = 1;
  for (std::uint64_t calls_left = 2 + dice().one_of(3); calls_left > 0; --calls_left) {
    const std::string value = fmt::format("{} {}", guard.token().str(), number);
    if (const auto strike = std::exchange(worker.process.before_next_write, nullptr)) strike();
    const auto written =
        worker.within(1s, call.key, "fenced_set", [&] { return fenced_set(worker.client, key, value, fence); });
    const bool is_answered = written.has_value() || written.error().code == Errc::lost;
    call.record(fmt::format("write {}: {}", number, is_answered ? "answered" : written.error().detail));
    if (!is_answered) worker.expect_fault(call, options, "fenced_set");
    if (written.has_value()) accepted = value;
    const bool repeats = !is_answered && one_in(2);
    if (!repeats) ++number;
  }

  // Without a fault, the last accepted write is the value until a later holder comes. A quorum cannot be read, and
  // holders without a fence all use the same one.
  if (accepted.empty() || !options.fenced || worker.world.scenario.is(Topology::quorum)) return;
  const auto read = worker.within(1s, call.key, "fenced_get", [&] { return fenced_get(worker.client, key, fence); });
  if (read.has_value() && read.value() != accepted && worker.is_undisturbed(call, options))
    report_violation("fenced_set", call.key, fmt::format("has not stored the accepted write {}", accepted));
}

}  // namespace redlease::sim
