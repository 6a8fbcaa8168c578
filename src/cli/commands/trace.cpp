// The command `trace`. It polls leases for a while, and then draws a timeline of their holders and waiters.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/sleep.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/commands.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/leases/follower.hpp"
#include "cli/view/lease_json.hpp"
#include "cli/view/out_file.hpp"
#include "cli/view/timeline.hpp"
#include "cli/view/timeline_svg.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

struct TraceInput {
  std::vector<std::string> keys;
  std::optional<std::string> pattern;
  Millis length{30'000}, interval{100};
  std::string output;
};

Json json_of(const Timeline& timeline, const Caption& caption, const Context& context) {
  Json keys = Json::array();
  for (const KeyTimeline& key : timeline.keys) {
    Json spans = Json::array(), unseen = Json::array(), silent = Json::array();
    for (const Track& track : key.tracks) {
      for (const Span& span : track.spans) {
        Json one{{"who", track.who}, {"what", span.held ? "held" : "waited"}};
        one["from_ms"] = span.from.count();
        one["to_ms"] = span.to.count();
        one["fence"] = static_cast<std::uint64_t>(span.fence);
        one["began_before"] = span.began_before;
        one["goes_on"] = span.goes_on;
        one["expired"] = span.expired;
        one.update(share_json(span.share, span.slot));
        spans.push_back(std::move(one));
      }
    }
    for (const Millis at : key.unseen) unseen.push_back(at.count());
    for (const auto& [from, to] : key.silent) silent.push_back({{"from_ms", from.count()}, {"to_ms", to.count()}});
    keys.push_back({{"key", key.key}, {"spans", std::move(spans)}, {"unseen_ms", std::move(unseen)}});
    keys.back()["silent"] = std::move(silent);
  }
  Json out{{"server", context.server()}, {"begun", caption.begun}};
  out["for_ms"] = timeline.length.count();
  out["interval_ms"] = caption.interval.count();
  out["keys"] = std::move(keys);
  return out;
}

std::string title_of(const Context& context, const TraceInput& given) {
  std::string names;
  for (const std::string& key : given.keys) names += (names.empty() ? "" : ", ") + printable(context.prefix() + key);
  if (given.pattern) names += (names.empty() ? "" : ", ") + printable(context.prefix() + *given.pattern);
  return fmt::format("{} at {}", names, context.server());
}

// Polls the keys until the time of --for is over or a signal arrives. Throws Failure if the first poll fails, or if a
// later one fails with a permanent error.
Timeline follow(const Context& context, const TraceInput& given, const StopOnSignal& signals) {
  Client client = context.client();
  TimelineBuilder builder;
  std::set<std::string> seen;
  bool failing = false;
  const Deadline begun = LeaseClock::now(), end = deadline_in(given.length, begun);
  Follower follower(context, client, given.keys, given.pattern, end);
  const auto time = [&](Deadline at) { return std::chrono::floor<Millis>(std::clamp(at, begun, end) - begun); };
  for (bool first = true; signals.signal() == 0; first = false) {
    const Deadline round = LeaseClock::now();
    try {
      for (const Look& look : follower.round(signals.token())) {
        if (signals.signal() != 0) break;
        seen.insert(look.key);
        // A reply that arrives after the end of the trace is drawn as if it had arrived at the end. That makes its time
        // less accurate, so its delay beyond the end is added to its margin of error.
        const auto margin = look.margin + (look.at - std::min(look.at, end));
        builder.see(look.key, time(look.at), look.info.value_or(LeaseInfo{}), std::chrono::ceil<Millis>(margin));
      }
      if (failing) context.printer().remark(context.server() + " is reachable again");
      failing = false;
    } catch (const Failure& failure) {
      if (signals.signal() != 0) break;
      if (first || !failure.is_transient) throw;
      if (!failing) context.printer().remark(std::string(failure.what()) + "; retrying");
      failing = true;
      for (const std::string& key : seen) builder.see(key, time(LeaseClock::now()), std::nullopt);
    }
    const Deadline now = LeaseClock::now();
    if (now >= end) break;
    const auto steps = (std::max(now, round + 1ms) - begun) / given.interval + 1;
    // Pause for at least as long as this poll took, to limit the load on the server.
    const Deadline next = std::max(begun + steps * LeaseClock::duration(given.interval), now + (now - round));
    sleep_until(std::min(end, next), signals.token());
  }
  return builder.finish(time(LeaseClock::now()));
}

int trace(const Context& context, const TraceInput& given) {
  if (given.keys.empty() && !given.pattern) {
    throw Failure(Exit::usage, "usage", "nothing to trace: give a KEY or --pattern");
  }
  if (given.interval < 10ms) throw Failure(Exit::usage, "usage", "--interval must be at least 10ms");
  if (given.length < given.interval) throw Failure(Exit::usage, "usage", "--for must not be shorter than --interval");
  if (given.length > 24h) throw Failure(Exit::usage, "usage", "--for must be at most 24h");
  const StopOnSignal signals;
  std::optional<OutFile> file;
  if (!given.output.empty() && given.output != "-") file.emplace(given.output);
  const Caption caption{title_of(context, given), utc_now(), given.interval};
  const Timeline timeline = follow(context, given, signals);
  // Ctrl-C is a normal way to end a trace. Mark the signal as handled, so that it does not also abort the output.
  if (signals.signal() != 0) StopOnSignal::obeyed();
  const std::string svg = svg_of(timeline, caption);
  if (file) {
    file->finish(svg);
    context.printer().remark(fmt::format("wrote {}: {} {} over {}", given.output, timeline.keys.size(),
                                         timeline.keys.size() == 1 ? "key" : "keys", show(timeline.length)));
  }
  if (context.json()) {
    print_json(json_of(timeline, caption, context));
  } else if (!file) {
    print(svg);
  }
  return signals.signal() == 0 ? number(Exit::ok) : 128 + signals.signal();
}

}  // namespace

void add_trace(CLI::App& app, Context& context) {
  auto given = std::make_shared<TraceInput>();
  CLI::App* command = app.add_subcommand("trace", "Draw a timeline of holders and waiters as SVG");
  command->footer("redlease trace --pattern 'order:*' --for 1m --output trace.svg");
  // CLI11 passes the words after "--" only to an option that expects more values. The names are not bound to a
  // std::vector, because CLI11 would then take "{}" and "%%" for list syntax.
  constexpr int any_number = CLI::detail::expected_max_vector_size;
  const CLI::Option* keys = command->add_option("key")
                                ->description("The names of the leases")
                                ->type_name("KEY")
                                ->expected(any_number, any_number)
                                ->take_all();
  command->add_option("--pattern", given->pattern, "Also trace the names that match (*, ?, [a-z])")
      ->type_name("PATTERN");
  add_duration(*command, "--for", given->length, "How long to trace; default 30s, at most 24h");
  add_duration(*command, "--interval", given->interval, "How often to poll; default 100ms");
  command->add_option("--output", given->output, "The SVG file to write; default standard output")->type_name("FILE");
  command->callback([&context, given, keys] {
    given->keys = keys->results();
    context.action = [&context, given] { return trace(context, *given); };
  });
}

}  // namespace redlease::cli
