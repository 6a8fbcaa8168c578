// Compares four ways to update a value in Redis under a lease. It provokes two holders at once, and counts how many
// updates each way loses.
#include <fmt/core.h>

#include <array>
#include <cstdio>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>

#include "campaign.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/test_cluster.hpp"
#include "redlease/redlease.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int writers = 4;
// The time between a writer's last check of its lease and its write.
constexpr Millis work_time{2};

enum class Way : std::uint8_t { unguarded, fenced_write, fenced_read_and_write, guarded_write };
enum class Harm : std::uint8_t { pause, deletion };

struct Servers {
  std::string_view name;
  std::string url;       // for the leases
  std::string data_url;  // of the node that has the lease and the counter
};

// Processes that each add 1 to a counter under a lease, again and again, by reading and then writing it.
class Trial {
 public:
  Trial(const Servers& servers, Way way, Harm harm)
      : servers_(servers), way_(way), harm_(harm), contest_(writers, [this](int id) { run_writer(id); }) {}

  // Pauses holders or deletes their key, until that has hit a holder between its read and its write this many times.
  void inflict(int times) {
    for (int hits = 0; hits < times;) {
      const bool has_hit = harm_ == Harm::pause ? pause_holder() : delete_lease();
      if (has_hit) ++hits;
    }
  }

  struct Tally {
    std::int64_t lost, accepted;
  };
  // Ends the writers, and compares the counter with the number of writes that they saw accepted.
  Tally finish() {
    if (const std::string failures = contest_.finish(state_); !failures.empty()) throw std::runtime_error(failures);
    std::int64_t accepted = 0;
    for (int id = 0; id < writers; ++id) accepted += state_.done(id);
    const Client client(servers_.url, {.call_timeout = call_timeout});
    RawClient data(servers_.data_url);
    const std::int64_t count = is_fenced() ? number(fenced_get(client, counter).value()) : number(data.get(counter));
    data.flushall();
    return {accepted - count, accepted};
  }

 private:
  static constexpr Millis call_timeout{30'000};
  static constexpr const char* lease_name = "lock:{count}";
  static constexpr const char* counter = "count";

  static std::int64_t number(const std::optional<std::string>& text) { return std::stoll(text.value_or("0")); }
  bool is_fenced() const { return way_ == Way::fenced_write || way_ == Way::fenced_read_and_write; }

  // The writers poll, because a waiter in the queue would not notice at once that the lease's key was deleted.
  void run_writer(int id) {
    const Client client(servers_.url, {.call_timeout = call_timeout});
    RawClient data(servers_.data_url);
    const LeaseOptions options{.ttl = harm_ == Harm::pause ? Millis(150) : Millis(30'000)};
    while (state_.count(ContestState::stop_requested) == 0) {
      if (const auto result = client.try_acquire(lease_name, options); result && add_one(client, data, *result, id))
        state_.add_done(id);
      std::this_thread::sleep_for(std::chrono::microseconds(500));
    }
  }

  // Returns whether the write was accepted.
  bool add_one(const Client& client, RawClient& data, const LeaseGuard& lease, int id) {
    const std::optional<std::int64_t> value = read(client, data, lease);
    if (!value || !lease.held()) return false;
    const std::string next = std::to_string(*value + 1);

    state_.still_inside(id, Deadline::max());
    std::this_thread::sleep_for(work_time);
    state_.leave(id);

    if (way_ == Way::guarded_write) return is_accepted(client.write(lease, {{"SET", counter, next}}));
    if (is_fenced()) return is_accepted(fenced_set(client, counter, next, lease.fencing_token()));
    data.set(counter, next);
    return true;
  }

  template <class T>
  static bool is_accepted(const Result<T>& written) {
    if (!written.has_value() && written.error().code == Errc::lost) return false;
    (void)written.value();  // throws any other error
    return true;
  }

  // Returns nothing if the read was refused.
  std::optional<std::int64_t> read(const Client& client, RawClient& data, const LeaseGuard& lease) const {
    if (!is_fenced()) return number(data.get(counter));
    if (way_ == Way::fenced_write) return number(fenced_get(client, counter).value());
    const auto result = fenced_get(client, counter, lease.fencing_token());
    if (!result.has_value() && result.error().code == Errc::lost) return std::nullopt;
    return number(result.value());
  }

  // Waits until a writer other than `other_than` is between its read and its write, and returns its id.
  int await_worker(int other_than = -1) {
    const Deadline latest = deadline_in(Millis(30'000));
    while (LeaseClock::now() < latest) {
      for (int id = 0; id < writers; ++id) {
        if (id != other_than && state_.inside(id)) return id;
      }
      std::this_thread::sleep_for(std::chrono::microseconds(200));
    }
    throw std::runtime_error("no writer has got the lease for 30 s");
  }

  // Pauses the holder until its lease has expired and the next holder is at work. Returns false if the pause came too
  // late, when the holder had already finished its work.
  bool pause_holder() {
    const int holder = await_worker();
    contest_.stop(holder);
    const bool has_hit = state_.inside(holder);
    if (has_hit) await_worker(holder);
    contest_.resume(holder);
    std::this_thread::sleep_for(10 * work_time);
    return has_hit;
  }

  // Deletes the lease's key, as an eviction would. Returns whether a second holder then began its work while the first
  // was still working.
  bool delete_lease() {
    const int holder = await_worker();
    RawClient(servers_.data_url).del(lease_name);
    await_worker(holder);
    const bool has_hit = state_.inside(holder);
    std::this_thread::sleep_for(10 * work_time);
    return has_hit;
  }

  const Servers& servers_;
  const Way way_;
  const Harm harm_;
  ContestState state_;
  Contest contest_;  // declared last, because its processes use the other members
};

// Tries each way of writing on these servers, and prints one row of the table for each. Returns false if a safe way has
// lost an update, or if the unguarded way has lost none.
bool compare_ways(const Servers& servers, int faults) {
  constexpr std::array<std::pair<Way, std::string_view>, 4> ways{
      {{Way::unguarded, "`held()`, then `SET`"},
       {Way::fenced_write, "`fenced_get` without a fence, then `fenced_set`"},
       {Way::fenced_read_and_write, "`fenced_get` with the fence, then `fenced_set`"},
       {Way::guarded_write, "`write`"}}};
  bool is_as_promised = true;
  for (const auto& [way, name] : ways) {
    std::string row = fmt::format("| {} | {} |", servers.name, name);
    for (const Harm harm : {Harm::pause, Harm::deletion}) {
      Trial trial(servers, way, harm);
      trial.inflict(faults);
      const auto [lost, accepted] = trial.finish();
      row += fmt::format(" {} of {} |", lost, accepted);
      const bool is_safe = way == Way::fenced_read_and_write || way == Way::guarded_write;
      if (is_safe && lost != 0) is_as_promised = false;
      if (way == Way::unguarded && lost == 0) is_as_promised = false;
    }
    fmt::print("{}\n", row);
    std::fflush(stdout);
  }
  return is_as_promised;
}

}  // namespace

bool count_lost_updates(int faults) {
  std::puts("| servers | way to write | updates lost if holders pause | if the lease's key is deleted |");
  std::puts("| --- | --- | --: | --: |");
  std::fflush(stdout);
  const RedisServer server;
  const bool holds_at_one = compare_ways({"one server", server.url(), server.unix_url()}, faults);
  TestCluster cluster;
  const std::string owner = cluster.node(cluster.owner("count")).unix_url();
  const bool holds_in_cluster = compare_ways({"a cluster", cluster.url(), owner}, faults);
  return holds_at_one && holds_in_cluster;
}

}  // namespace redlease::inline v0
