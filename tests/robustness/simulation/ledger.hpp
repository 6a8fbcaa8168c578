#pragma once
#include <map>
#include <set>
#include <string>
#include <vector>

#include "framework/sim/server/node.hpp"
#include "redlease/options.hpp"

namespace redlease::sim {

/// Tracks what the servers have stored for one lease name. It is built from the changes of their data and not from
/// their replies, so it does not depend on anything that a client believes.
class Ledger {
 public:
  /// Records a write to `key`, which is the lease's own key or one of its helper keys. An empty entry means that the
  /// key was deleted.
  void on_write(const Node&, std::string_view key, const std::optional<Entry>&);
  /// Records that the server has lost its data, or let it expire early.
  void on_data_loss(const Node&);

  /// Returns the latest time from which at least `servers` servers keep this token's lease for a whole `ttl`. The
  /// result is in true time, which is the simulation's time without any host's drift. Returns Duration::min() if too
  /// few servers have the lease. A server that has lost its data still counts, because the holder cannot know of the
  /// loss.
  Duration promised_from(std::string_view token, Millis ttl, std::size_t servers) const;
  /// Returns how many servers have ever stored this fence or a higher one for this token. Returns 0 if no server has
  /// stored exactly this fence.
  std::size_t stored_at(FencingToken, const std::string& token) const;
  /// Returns how many different fences the servers have stored for this token.
  std::size_t grants_to(const std::string& token) const;
  /// Returns whether a lease depends on this server, because fewer than `others` other servers keep it for as long.
  bool depends_on(const Node&, std::size_t others) const;

  enum class Stage : bool { start, result };
  /// Returns how many servers have written this stage of the token's run to the job's record, with an expiry no earlier
  /// than the true time `until`.
  std::size_t recorded_at(const std::string& token, Stage, Duration until) const;

 private:
  /// One server's copy of a lease, a share or a job's record.
  struct Copy {
    Duration true_expiry() const { return node->host().true_time(expiry); }

    const Node* node;
    std::string token;
    Duration expiry;  // by the server's monotonic clock, which drifts but never jumps
    bool lost{false};
    bool is_new{false};  // the server did not have this lease before its latest write
  };
  void add_holders(const Node&, const Entry&);

  std::vector<Copy> leases_;
  std::map<std::string, std::set<std::pair<FencingToken, const Node*>>> fences_;  // by token
  std::map<Stage, std::vector<Copy>> records_;
};

}  // namespace redlease::sim
