#pragma once
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "call.hpp"
#include "ledger.hpp"
#include "redlease/guard.hpp"
#include "redlease/lease.hpp"
#include "redlease/lease_info.hpp"
#include "waiver.hpp"
#include "write_check.hpp"

namespace redlease::sim {

/// What a holder has of its name.
struct Place {
  bool is_exclusive() const noexcept { return share.kind == Share::Kind::exclusive; }
  bool excludes(const Place& other) const noexcept {
    return is_exclusive() || share.kind != other.share.kind || (slot && slot == other.slot);
  }
  bool operator<(const Place& other) const noexcept {
    return std::pair(share.kind, slot) < std::pair(other.share.kind, other.slot);
  }

  Share share{};
  std::optional<unsigned> slot{};
};

/// What a client believes that it holds.
struct Claim {
  /// The guard or the lease must outlive the result.
  static Claim of(const Guard&, std::string_view name);
  static Claim of(const Lease&);

  std::string token;
  FencingToken fence;  ///< 0 if the lease is not fenced
  Place place;
  /// Other processes call it, so it must not lock or read a clock.
  std::function<Deadline()> deadline;
  bool is_guard;  ///< only a guard obeys LeaseOptions::max_hold and LeaseOptions::renew
};

/// Checks the promises of docs/guarantees.md against what the clients see and what the servers store.
class Checker {
 public:
  /// Exists from a grant until just before its release.
  class Holder {
   public:
    Holder(Checker&, const Call&, const LeaseOptions&, Claim);
    Holder(Checker& checker, const Call& call, const LeaseOptions& options, const Guard& guard)
        : Holder(checker, call, options, Claim::of(guard, call.key)) {}
    Holder(const Holder&) = delete;
    ~Holder();

   private:
    friend class Checker;
    Duration deadline() const { return claim_.deadline().time_since_epoch(); }
    bool holds() const { return call_.machine.host.monotonic_time() < deadline(); }
    void check_hold_limit() const;

    Checker& checker_;
    const Call& call_;
    const Millis ttl_;
    const Claim claim_;
    const Duration since_{call_.machine.host.monotonic_time()};
    const std::optional<Millis> hold_limit_;
    bool superseded_{false};  // another has acquired it since
  };

  Checker(const Scenario& scenario, Deployment& servers)
      : exclusion(servers), cleanup(servers), meta(servers), scenario_(scenario), servers_(servers) {}

  void on_request(const Call& call) { keys_[call.key].users.insert(&call.machine); }
  /// A call for this name has this fence_floor, which may put its fences ahead of the clocks.
  void on_floor(const std::string& name, FencingToken floor);
  /// A server, or a majority of a quorum, must have stored the fence for this holder.
  void check_fence_is_stored(const Call&, const Claim&) const;
  bool explains_loss(const Call&, LossCause, const LeaseOptions&) const;
  void on_lost(const Call&, LossCause, const LeaseOptions&) const;
  /// The process has crashed or exited, so it may leave something of the names that it has used.
  void on_process_end(const Machine&);

  void on_changes(Node&, const Changes&);
  /// The server has lost its data, or lets it expire early. Waives exclusion for the names that this can affect.
  void on_data_loss(const Node&);
  /// The same for a server of a quorum that now grants nothing for the longest ttl. That waives nothing.
  void on_quarantine(const Node&);

  /// The servers must have recorded this stage of a job's run, for the whole retention.
  void check_record(const Call&, const std::string& token, Ledger::Stage, Millis retention);
  bool has_recorded_result(const Call&, const std::string& token) const;
  /// When no client has wanted a lease for a while.
  void check_leftovers() const;

  /// As docs/guarantees.md defines it; the maximum so far. Call it before and after each step of a clock.
  Duration clock_lag();

  NameWaivers exclusion;  ///< the servers may lose a lease or end it early
  NameWaivers cleanup;    ///< a release may be lost, or never be sent
  NameWaivers meta;       ///< a server may run a renewal, but refuse the extension of `meta` in front of it
  Waiver availability;    ///< a fault or its aftermath

 private:
  struct Grant {
    FencingToken fence{0};
    Duration requested{0}, received{0}, min_hold{0};
    Duration lead{0};  // how far a floor has put the fence ahead of all clocks
  };
  struct Key {
    Duration first_request{now()};
    FencingToken highest_floor{0};
    std::map<Place, Grant> highest{};
    std::vector<Holder*> holders{};
    std::set<const Machine*> users{};
    Ledger ledger{};
  };
  void check_grant(const Call&, const Place&, Grant);
  void check_succession(const Call&, const Grant& last, const Grant&);
  void check_expiry(const Holder&);
  void check_min_hold(const Holder&, Millis min_hold);
  void check_meta(const Holder&, Node&);
  std::size_t copies_needed(std::string_view key);

  const Scenario& scenario_;
  Deployment& servers_;
  std::map<std::string, Key, std::less<>> keys_;
  WriteCheck writes_{scenario_.fence_retention};
  Waiver lost_fences_;  // at a server of a quorum, even if the others still have all leases
  Duration max_offset_{Duration::min()}, max_lag_{0};
};

}  // namespace redlease::sim
