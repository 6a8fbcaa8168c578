#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "framework/clients/guarded_request.hpp"
#include "worker.hpp"

namespace redlease::sim {

/// Adds 1 to a counter that is stored on the lease's server, as an application would. It reads the counter when the
/// work begins, and delivers the request of a Client::write when the work ends. It does so even if the lease was lost
/// meanwhile, so only the server can keep the write from overwriting the update of a later holder.
class CounterUpdate {
 public:
  /// Reads the counter and prepares the write. The update is skipped at random for some calls, and always at a quorum.
  template <class Holder>
  CounterUpdate(const Worker& worker, const Call& call, const LeaseOptions& options, const Holder& holder)
      : worker_(worker), call_(call), options_(options) {
    if (!read()) return;
    const Commands commands{{"SET", write_->counter, write_->read + 1}};
    const Millis after_the_run = std::chrono::floor<Millis>(write_->read_from->host().wall_time()) + 10min;
    if (auto words = testing_support::guarded_request(holder, commands, after_the_run)) {
      write_->words = *std::move(words);
    } else {
      write_.reset();
    }
  }

  /// Sends the write, either at once or after a random delay, so that it may arrive long after the release.
  void finish(bool held) const;

 private:
  enum class Outcome : std::uint8_t { accepted, refused, not_delivered };
  struct Write {
    Outcome deliver(World&) const;

    std::string actor, name, counter;
    Duration requested;  // when the call for the lease began
    bool is_fenced;
    Node* read_from;
    std::int64_t read;
    Duration read_at{now()};
    testing_support::GuardedWords words{};
  };

  bool read();

  const Worker& worker_;
  const Call& call_;
  const LeaseOptions& options_;
  std::optional<Write> write_;
};

}  // namespace redlease::sim
