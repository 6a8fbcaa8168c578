// The command `bench`. It measures how long PING, an acquire with its release, and a hand-over take at the user's
// server, on a scratch key.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/sleep.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/base/table.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/lease_options.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/view/latencies.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

constexpr Millis scratch_ttl{10'000};
// Before each measured hand-over, the holder waits until the other thread appears in the server's queue. It gives up
// after `enqueue_timeout`, or after `enqueue_round_trips` round trips if those take longer.
constexpr Millis enqueue_timeout{200};
constexpr int enqueue_round_trips = 20;
// If the other thread does not appear in a queue, the holder sleeps for this long, and then assumes that the other
// thread is waiting for the lease.
constexpr Millis time_to_begin_waiting{20};

struct Figures {
  Latencies ping, cycle, hand_over;
  LeaseClock::duration cycling{};
};

// The scratch key is never used again, so this Client lets the server forget its fence after a second.
Client scratch_client(const Context& context) {
  ClientOptions options = context.client_options();
  options.fence_retention = 1s;
  return Client(context.url_with_login(), options);
}

class Bench {
 public:
  Bench(const Context& context, std::stop_token stop, const std::string& key)
      : context_(context), stop_(std::move(stop)), client_(scratch_client(context)), key_(key) {}

  Figures run(Millis length) {
    Figures figures;
    ping(figures.ping, deadline_in(length * 15 / 100));
    const Deadline begun = LeaseClock::now();
    cycle(figures.cycle, deadline_in(length / 2));
    figures.cycling = LeaseClock::now() - begun;
    median_ping_ = figures.ping.quantile(0.5);
    hand_over(figures.hand_over, deadline_in(length * 35 / 100));
    return figures;
  }

 private:
  bool over(Deadline end) const { return stop_.stop_requested() || LeaseClock::now() >= end; }

  void ping(Latencies& latencies, Deadline end) {
    do {
      const Deadline before = LeaseClock::now();
      const auto reply = client_.ping();
      if (!reply.has_value()) throw failure(reply.error());
      latencies.add(LeaseClock::now() - before);
    } while (!over(end));
  }

  LeaseOptions scratch_options(Millis wait) const {
    return {.ttl = std::max(scratch_ttl, 3 * context_.timeout({})),
            .wait = wait,
            .op_timeout = context_.op_timeout(),
            .label = "redlease bench"};
  }

  Lease acquired(const LeaseOptions& options) {
    return lease_or_throw(client_.try_acquire<Lease>(key_, options, stop_), key_);
  }

  void cycle(Latencies& latencies, Deadline end) {
    do {
      const Deadline before = LeaseClock::now();
      Lease lease = acquired(scratch_options(0ms));
      throw_unless_released(lease.release(), lease);
      latencies.add(LeaseClock::now() - before);
    } while (!over(end));
  }

  // Two threads take turns: one waits while the other holds the lease. Measures the time from the release to the next
  // grant.
  void hand_over(Latencies& latencies, Deadline end) {
    std::atomic<Deadline> released{Deadline::max()};
    std::atomic<int> begun{0};  // counts the grants to both threads
    std::optional<Failure> first_failure;
    std::mutex mutex;
    std::stop_source enough;
    const std::stop_callback stopped(stop_, [&] { enough.request_stop(); });
    const auto done = [&] { return enough.stop_requested() || LeaseClock::now() >= end; };
    // Whether inspect() can show that the other thread is waiting. In a quorum it cannot, because there is no queue.
    std::atomic<bool> queue{!context_.on_quorum()};
    // Blocks until the other thread is waiting for the lease. Returns false if the benchmark ends first.
    const auto await_other_thread = [&] {
      const Millis wait_timeout =
          std::max(enqueue_timeout, std::chrono::ceil<Millis>(enqueue_round_trips * median_ping_));
      const Deadline give_up = deadline_in(wait_timeout);
      while (queue) {
        const auto info = client_.inspect(key_);
        if (!info.has_value()) throw failure(info.error());
        if (info.value().waiters > 0) return true;
        if (done()) return false;
        std::this_thread::yield();
        queue = LeaseClock::now() < give_up;
      }
      // The other thread cannot be seen in a queue, so give it time to request the lease and begin to wait.
      sleep_until(deadline_in(time_to_begin_waiting), enough.get_token());
      return !done();
    };
    const auto take_turns = [&] {
      try {
        while (!done()) {
          auto result = client_.try_acquire<Lease>(key_, scratch_options(scratch_ttl), enough.get_token());
          const Deadline got = LeaseClock::now();
          if (enough.stop_requested()) return;
          Lease lease = lease_or_throw(std::move(result), key_);
          const int turn = ++begun;
          if (turn > 1) {
            const std::scoped_lock lock(mutex);
            latencies.add(got - released.load());
          }
          const bool another = await_other_thread();
          released = LeaseClock::now();
          throw_unless_released(lease.release(), lease);
          if (!another) enough.request_stop();
          // Without a queue, this thread could win the lease straight back. So it waits until the other thread has it.
          while (!queue && begun == turn && !done()) std::this_thread::sleep_for(50us);
        }
        enough.request_stop();
      } catch (const Failure& failure) {
        const std::scoped_lock lock(mutex);
        if (!first_failure) first_failure = failure;
        enough.request_stop();
      }
    };
    {
      // Both threads are joined at the end of this block.
      const std::jthread one(take_turns);
      const std::jthread other(take_turns);
    }
    if (first_failure) throw *std::move(first_failure);
  }

  const Context& context_;
  const std::stop_token stop_;
  Client client_;
  const std::string key_;
  Micros median_ping_{0};
};

Json json_of(const Latencies& latencies) {
  return {{"count", latencies.count()},
          {"p50_us", latencies.quantile(0.5).count()},
          {"p90_us", latencies.quantile(0.9).count()},
          {"p99_us", latencies.quantile(0.99).count()},
          {"max_us", latencies.quantile(1).count()}};
}

double per_second(const Figures& figures) {
  const double seconds = std::chrono::duration<double>(figures.cycling).count();
  return seconds > 0 ? static_cast<double>(figures.cycle.count()) / seconds : 0;
}

void print_figures_json(const Figures& figures, const Context& context) {
  Json out{{"server", context.server()}, {"ping", json_of(figures.ping)}, {"cycle", json_of(figures.cycle)}};
  out["cycle"]["per_second"] = per_second(figures);
  Json buckets = Json::array();
  for (const auto& [up_to, count] : figures.cycle.buckets()) {
    buckets.push_back({{"up_to_us", up_to.count()}, {"count", count}});
  }
  out["cycle"]["histogram"] = std::move(buckets);
  out["hand_over"] = json_of(figures.hand_over);
  print_json(out);
}

void print_figures(const Figures& figures, const Context& context) {
  const Screen screen(STDOUT_FILENO);
  const auto width = static_cast<std::size_t>(screen.columns());
  std::vector<std::vector<Cell>> rows;
  const auto row = [&](const std::string& name, const Latencies& latencies) {
    std::vector<Cell> cells{{name}, {fmt::format("{}", latencies.count())}};
    for (const double part : {0.5, 0.9, 0.99, 1.0}) {
      cells.push_back({latencies.count() > 0 ? show(latencies.quantile(part)) : "-"});
    }
    rows.push_back(std::move(cells));
  };
  row("round trip (PING)", figures.ping);
  row("acquire + release", figures.cycle);
  row("hand-over", figures.hand_over);
  std::string text = fmt::format("{}, {:.0f} cycles/s by one client\n\n", context.server(), per_second(figures));
  const std::vector<Column> columns{
      {.head = ""},
      {.head = "COUNT", .right = true, .drop = 1},
      {.head = "P50", .right = true},
      {.head = "P90", .right = true},
      {.head = "P99", .right = true},
      {.head = "MAX", .right = true},
  };
  // The table comes last, because the histogram of a troubled server is tall enough to scroll it off the screen.
  text += "acquire + release\n";
  for (const auto& line : histogram(figures.cycle.buckets(), width)) text += line + "\n";
  text += "\n";
  for (const auto& line : table_lines(columns, rows, width, screen)) text += line + "\n";
  print(text);
}

int bench(const Context& context, Millis length) {
  if (length < 100ms || length > 60s) throw Failure(Exit::usage, "usage", "--for must be between 100ms and 1m");
  (void)context.url_with_login();  // fails if there is none, before anything is announced
  const StopOnSignal signals;
  const std::string key = "redlease-bench:" + OwnerToken::generate().str().substr(17, 12);
  context.printer().remark(fmt::format("measuring for {} on the scratch key {}", show(length), context.prefix() + key));
  Figures figures;
  std::optional<Failure> failure;
  try {
    figures = Bench(context, signals.token(), key).run(length);
  } catch (const Failure& why) {
    failure = why;
  }
  if (signals.signal() != 0) throw interrupted(signals.signal(), "before the benchmark finished");
  if (failure) throw Failure(*failure);
  if (context.json()) {
    print_figures_json(figures, context);
  } else {
    print_figures(figures, context);
  }
  return number(Exit::ok);
}

}  // namespace

void add_bench(CLI::App& app, Context& context) {
  auto length = std::make_shared<Millis>(5'000);
  CLI::App* command = app.add_subcommand("bench", "Measure the latency and throughput of leases");
  command->footer("redlease bench --for 10s");
  add_duration(*command, "--for", *length, "How long to measure, 100ms to 1m; default 5s");
  command->callback([&context, length] { context.action = [&context, length] { return bench(context, *length); }; });
}

}  // namespace redlease::cli
