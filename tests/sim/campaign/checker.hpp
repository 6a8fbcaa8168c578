#pragma once
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "redlease/lease_info.hpp"
#include "redlease/options.hpp"
#include "scenario.hpp"

namespace redlease::sim {

/// The host of a client process.
struct Machine {
  Host& host;
  Duration paused{0};  ///< in all
};

/// A call of the library, and the lease that it may get.
struct Call {
  /// Reports a violation if the machine's clock is past `due` by more than its pauses explain.
  void expect_by(Duration due, std::string_view what) const;
  void expect_within(Duration limit, std::string_view what) const { expect_by(local_begin + limit, what); }
  void record(std::string_view text) const;

  const Machine& machine;
  std::string actor, key;
  Duration begin{now()}, local_begin{machine.host.monotonic_time()}, paused_before{machine.paused};
};

/// A time during which some promise does not hold. Waivers nest.
class Waiver {
 public:
  void begin() noexcept { ++active_; }
  void end() noexcept { --active_, extend({}); }
  void extend(Duration from_now) noexcept { until_ = std::max(until_, now() + from_now); }
  bool applies_since(Duration time) const noexcept { return active_ > 0 || time <= until_; }

 private:
  int active_{0};
  Duration until_{Duration::min()};
};

/// What a holder has of its name.
struct Place {
  bool is_exclusive() const noexcept { return share.kind == Share::Kind::exclusive; }
  bool excludes(const Place& other) const noexcept {
    return is_exclusive() || other.is_exclusive() || (slot && slot == other.slot);
  }
  bool operator<(const Place& other) const noexcept {
    return std::pair(share.kind, slot) < std::pair(other.share.kind, other.slot);
  }

  Share share{};
  std::optional<unsigned> slot{};
};

/// Checks the promises of docs/guarantees.md against what the clients see.
class Checker {
 public:
  /// Exists from a grant until just before its release.
  class Holder {
   public:
    /// Other processes call `deadline`, so it must not lock or read a clock.
    Holder(Checker&, const Call&, const LeaseOptions&, FencingToken, std::function<Deadline()> deadline, Place = {});
    Holder(const Holder&) = delete;
    ~Holder();

   private:
    friend class Checker;
    bool holds() const { return call_.machine.host.monotonic_time() < deadline_().time_since_epoch(); }

    Checker& checker_;
    const Call& call_;
    const std::function<Deadline()> deadline_;
    const Place place_;
    bool superseded_{false};  // another has acquired it since
  };

  Checker(const Scenario& scenario, Deployment& servers) : scenario_(scenario), servers_(servers) {}

  void on_request(const Call& call) { keys_.try_emplace(call.key); }
  void on_lost(const Call&, LossCause, const LeaseOptions&) const;
  void on_killed(const Machine&);
  /// When no client has wanted a lease for a while.
  void check_leftovers() const;

  /// As docs/guarantees.md defines it; the maximum so far. Call it before and after each step of a clock.
  Duration clock_lag();

  Waiver exclusion;     ///< a server may lose a lease or end it early
  Waiver cleanup;       ///< a release may be lost, or never be sent
  Waiver availability;  ///< a fault or its aftermath

 private:
  struct Grant {
    FencingToken fence{0};
    Duration requested{0}, received{0}, min_hold{0};
  };
  struct Key {
    Duration first_request{now()};
    std::map<Place, Grant> highest{};
    std::vector<Holder*> holders{};
  };
  void check_grant(const Call&, const Place&, const Grant&);
  void check_succession(const Call&, const Grant& last, const Grant&);

  const Scenario& scenario_;
  Deployment& servers_;
  std::map<std::string, Key> keys_;
  Duration max_offset_{Duration::min()}, max_lag_{0};
};

}  // namespace redlease::sim
