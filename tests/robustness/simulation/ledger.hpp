#pragma once
#include <map>
#include <set>
#include <string>
#include <vector>

#include "framework/sim/server/node.hpp"
#include "redlease/options.hpp"

namespace redlease::sim {

/// What the servers have stored for one name. It follows their data and not their replies, so it does not depend on
/// anything that a client believes.
class Ledger {
 public:
  /// `key` is the name or one of its helper keys. An empty entry was deleted.
  void on_write(const Node&, std::string_view key, const std::optional<Entry>&);
  /// The server has lost its data, or let it expire early.
  void on_data_loss(const Node&);

  /// The latest true time from which `servers` servers have all promised this token a whole ttl, or Duration::min().
  /// A server that has lost its data still counts, because the holder cannot know of that.
  Duration promised_from(std::string_view token, Millis ttl, std::size_t servers) const;
  /// How many servers have ever stored this fence or a higher one for this token, or 0 if none has stored exactly it.
  std::size_t stored_at(FencingToken, const std::string& token) const;
  /// Whether this server has a lease that fewer than `others` other servers keep for as long.
  bool depends_on(const Node&, std::size_t others) const;

  enum class Stage : bool { start, result };
  /// How many servers have written that stage of this token's run to the job's record, to last until that true time.
  std::size_t recorded_at(const std::string& token, Stage, Duration until) const;

 private:
  /// A lease, a share or a record at one server.
  struct Copy {
    Duration true_expiry() const { return node->host().true_time(expiry); }

    const Node* node;
    std::string token;
    Duration expiry;  // by the server's monotonic clock, which has its drift but not its steps
    bool lost{false};
    bool is_new{false};  // the server did not have this lease before its latest write
  };
  void add_holders(const Node&, const Entry&);

  std::vector<Copy> leases_;
  std::map<std::string, std::set<std::pair<FencingToken, const Node*>>> fences_;  // by token
  std::map<Stage, std::vector<Copy>> records_;
};

}  // namespace redlease::sim
