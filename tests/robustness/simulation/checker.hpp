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

/// The part of a lease that a holder occupies. That is the whole lease, a reader's share, or permits of a semaphore.
struct HeldShare {
  bool is_exclusive() const noexcept { return share.kind == Share::Kind::exclusive; }
  bool excludes(const HeldShare& other) const noexcept {
    return is_exclusive() || share.kind != other.share.kind || (slot && slot == other.slot);
  }
  bool operator<(const HeldShare& other) const noexcept {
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
  HeldShare held_share;
  /// Returns the holder's current deadline. The checker also calls it from other simulated processes, so it must not
  /// lock a mutex or read a clock.
  std::function<Deadline()> deadline;
  bool is_guard;  ///< only a guard obeys LeaseOptions::max_hold and LeaseOptions::renew
};

/// Checks the promises of docs/guarantees.md against what the clients see and what the servers store.
class Checker {
 public:
  /// Registers a holder with the checker. Create one after each grant, and destroy it just before the release.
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
    bool superseded_{false};  // whether a conflicting holder has acquired the lease since this one did
  };

  Checker(const Scenario& scenario, Deployment& servers)
      : exclusion(servers),
        cleanup(servers),
        meta(servers),
        rollback(servers),
        scenario_(scenario),
        servers_(servers) {}

  void on_request(const Call& call) { keys_[call.key].users.insert(&call.machine); }
  /// Notes that a call for this name uses a fence_floor, which may put the name's fences ahead of the clocks.
  void on_floor(const std::string& name, FencingToken floor);
  /// Checks that a server, or a majority of a quorum, has stored this holder's fence.
  void check_fence_is_stored(const Call&, const Claim&) const;
  bool explains_loss(const Call&, LossCause, const LeaseOptions&) const;
  void on_lost(const Call&, LossCause, const LeaseOptions&) const;
  /// Call it when a process has crashed or exited. Forgets the process's holders, and excuses leftover keys of the
  /// names that it has used.
  void on_process_end(const Machine&);

  void on_changes(Node&, const Changes&);
  /// Call it when a server has lost its data, or lets it expire early. Waives mutual exclusion for the names that this
  /// can affect.
  void on_data_loss(const Node&);
  /// Call it when a server of a quorum has lost its data, but is in quarantine for the longest ttl. Since the server
  /// grants nothing in that time, no guarantee is waived.
  void on_quarantine(const Node&);

  /// Checks that enough servers have recorded this stage of a job's run, and will keep the record for `retention`.
  void check_record(const Call&, const std::string& token, Ledger::Stage, Millis retention);
  bool has_recorded_result(const Call&, const std::string& token) const;
  /// Returns whether the holder of this token has missed at least two reservations before it got the lease.
  bool has_missed_two_turns(const Call&, const std::string& token) const;
  /// Checks that no leases, queue entries or subscriptions are left on the servers. Call it when all clients have been
  /// idle for a while.
  void check_leftovers() const;

  /// Returns the most that any server's wall clock has been behind so far, either behind another server's clock or
  /// behind its own earlier reading. It samples the clocks only when it is called, so call it before and after a clock
  /// jumps.
  Duration clock_lag();

  NameWaivers exclusion;  ///< applies while the servers may lose a lease or end it early
  NameWaivers cleanup;    ///< applies while a release may be lost, or never be sent
  NameWaivers meta;       ///< applies while a server may run a renewal, but refuse the command that extends `meta`
  NameWaivers rollback;   ///< applies while the servers may lose writes, or bring lost ones back
  Waiver availability;    ///< applies while calls may fail, which is during a fault and the recovery from it

 private:
  struct Grant {
    FencingToken fence{0};
    Duration requested{0}, received{0}, min_hold{0};
    Duration lead{0};  // how far a floor has put the fence ahead of all clocks
  };
  struct Key {
    Duration first_request{now()};
    FencingToken highest_floor{0};
    std::map<HeldShare, Grant> highest{};
    std::vector<Holder*> holders{};
    std::set<const Machine*> users{};
    Ledger ledger{};
  };
  void check_grant(const Call&, const HeldShare&, Grant);
  void check_succession(const Call&, const Grant& last, const Grant&);
  void check_expiry(const Holder&);
  void check_min_hold(const Holder&, Millis min_hold);
  void check_meta(const Holder&, Node&);
  std::size_t copies_needed(std::string_view key);

  const Scenario& scenario_;
  Deployment& servers_;
  std::map<std::string, Key, std::less<>> keys_;
  WriteCheck writes_{scenario_.fence_retention};
  // Applies when a server of a quorum has lost its fences, even if the other servers still have all leases.
  Waiver lost_fences_;
  Duration max_offset_{Duration::min()}, max_lag_{0};
};

}  // namespace redlease::sim
