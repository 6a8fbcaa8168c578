#pragma once
// The nodes of a cluster, and which of them has a slot.
#include <array>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <system_error>
#include <thread>
#include <vector>

#include "../../base/mutex.hpp"
#include "../../wire/background_timeout.hpp"
#include "cluster_node.hpp"
#include "membership.hpp"
#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "slots.hpp"

namespace redlease::inline v0::detail {

// Thread-safe. A background thread asks a node for the slots: at the start, after a redirection and after failures.
// Meanwhile callers use the slots that are known.
class REDLEASE_EXPORT ClusterNodes {
 public:
  explicit ClusterNodes(ClusterTerms);
  ~ClusterNodes();
  ClusterNodes(const ClusterNodes&) = delete;
  ClusterNodes& operator=(const ClusterNodes&) = delete;

  // The node that has the slot, as far as is known. The first call waits until a node has answered. Errors: timed_out,
  // cancelled, or why no node answered.
  Result<ClusterNode*> owner(std::uint16_t slot, const Limits&);
  // The same without waiting; null: not known.
  ClusterNode* known_owner(std::uint16_t slot);
  // All nodes that have slots.
  Result<std::vector<ClusterNode*>> owners(const Limits&);
  ClusterNode& node(std::size_t number);
  // The first node of the URL.
  ClusterNode& seed();

  // This node did not answer. Another one may have its slots now, so the nodes are asked again. Returns at once.
  void saw_failure(const ClusterNode& at) noexcept;

  // The same, but waits. Returns true if a node has sent the map within the limits.
  bool refresh(const ClusterNode& failed, const Limits&);
  bool has_slots(const ClusterNode&);
  // An error unless the server that sent this map is in our cluster. Waits as owner() does.
  std::optional<Error> check_member(const Endpoint& server, const SlotMap&, const Limits&);

  // A node has answered with this. Returns its RedirectionCode.
  std::error_code saw(const ClusterNode& from, const Redirection&);

 private:
  static constexpr std::uint16_t nobody = 0xffff;

  std::optional<Error> await_slots(const Limits&) REDLEASE_REQUIRES(mutex_);
  void start_asking() noexcept REDLEASE_REQUIRES(mutex_);
  void ask(const std::stop_token&) noexcept;
  std::optional<Error> ask_all(const std::stop_token&);
  std::optional<Error> on_map(const Endpoint& from, SlotMap, SeedVote&);
  std::optional<Error> membership_error(const Endpoint& server, const SlotMap&) const REDLEASE_REQUIRES(mutex_);
  std::vector<Endpoint> to_ask();
  void learn(const Endpoint& from, SlotMap);
  std::uint16_t place_of(const NodeAddress&, const Endpoint& from) REDLEASE_REQUIRES(mutex_);

  const ClusterTerms terms_;
  BackgroundTimeout timeout_;
  Mutex mutex_;
  std::condition_variable_any told_;
  SlotMap map_ REDLEASE_GUARDED_BY(mutex_);  // the latest. Empty: slots are learned from redirections only
  std::array<std::uint16_t, slot_count> owners_ REDLEASE_GUARDED_BY(mutex_);         // places in nodes_
  std::array<std::uint16_t, slot_count> listed_owners_ REDLEASE_GUARDED_BY(mutex_);  // by the last list of slots
  bool known_ REDLEASE_GUARDED_BY(mutex_){false};
  bool asking_ REDLEASE_GUARDED_BY(mutex_){false};
  Deadline asked_at_ REDLEASE_GUARDED_BY(mutex_){Deadline::min()};
  std::size_t rounds_ REDLEASE_GUARDED_BY(mutex_){0};  // of asking that have ended
  Error error_ REDLEASE_GUARDED_BY(mutex_);            // why the last round failed, if so, or this one so far
  Millis patience_;                                    // with a node at first; used only by the thread that asks
  bool closing_ REDLEASE_GUARDED_BY(mutex_){false};
  std::deque<ClusterNode> nodes_ REDLEASE_GUARDED_BY(mutex_);  // their threads use the members above
  std::jthread asker_;                                         // the last member: it uses the others
};

}  // namespace redlease::inline v0::detail
