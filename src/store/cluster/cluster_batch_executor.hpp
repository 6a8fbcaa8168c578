#pragma once
// Sends the Keeper's renewals and releases to the nodes of a cluster.
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "../../os/waker.hpp"
#include "../places.hpp"
#include "../redis/redis_batch_executor.hpp"
#include "cluster_nodes.hpp"
#include "redlease/store/batch_executor.hpp"

namespace redlease::inline v0::detail {

// Has one connection to each node, and sends each task to the node that has its key. A task that is redirected, or
// whose node has no connection yet, is tried again until its op_timeout ends. So a node that is down does not delay the
// leases of other nodes.
class ClusterBatchExecutor final : public BatchExecutor {
 public:
  explicit ClusterBatchExecutor(ClusterNodes& nodes) : nodes_(nodes) {}
  bool ready(LeaseClock::duration) override { return true; }
  void add(const Task&) override;
  void flush(const Limits&) override;
  void wait(Deadline until, News&) override;
  void wake() noexcept override { woken_.set(); }

 private:
  // The connection to one node.
  struct Line {
    ClusterNode* node;
    Asking asking;
    std::unique_ptr<RedisBatchExecutor> executor;
    std::shared_ptr<const Error> trouble{};  // why the last attempt to connect failed
  };
  // A task without a final answer. Its memory is reused for later tasks.
  struct Pending {
    std::string key{}, token{}, queue_entry{};
    Task task{};  // without the texts
    std::uint32_t generation{0};
    Deadline limit{};             // when its op_timeout ends
    Deadline send_at{};           // while it waits
    Millis pause{};               // grows with each wait
    ClusterNode* asked{nullptr};  // the node that has the key before its slot
    int redirections{0};
    MetaRefresh refresh{};
    bool told_late{false};
    std::shared_ptr<const Error> error{};  // why it waits
  };

  Line& line_to(ClusterNode&, Asking);
  void send(std::uint32_t place, Deadline now);
  void hold(std::uint32_t place, Deadline now, std::shared_ptr<const Error> why);
  void send_waiting(bool all);
  bool read(Line&, News&);
  void settle(Answer&, Line&);
  void redirect(std::uint32_t place, const Error&);

  ClusterNodes& nodes_;
  Waker woken_;
  Answers answers_;
  std::deque<Line> lines_;
  Places<Pending> pending_;
  std::vector<std::uint32_t> waiting_, turn_;  // places in pending_
  std::vector<pollfd> polled_;
  News of_line_;
  bool unread_{false};  // an attempt to connect has ended, and wait() has not reported it yet
};

}  // namespace redlease::inline v0::detail
