#pragma once
// AnsweredRecords deletes, in the background, the records of guarded writes that no repeat can ask for any more. It
// runs on the call loop, whose lock guards it. A record whose deletion fails is left to expire.
#include <map>
#include <string>
#include <vector>

#include "redlease/detail/backend/backend.hpp"

namespace redlease::inline v0::detail {

class AnsweredRecords {
 public:
  explicit AnsweredRecords(Backend& backend) noexcept : backend_(backend) {}

  // Queues the deletion of a record. The caller must hold the loop's lock.
  void add(std::string key, Millis op_timeout);
  // Sends the queued deletions, and waits for each until one op_timeout after it was sent. This takes the loop's lock.
  void close() noexcept;

 private:
  struct Batch {
    std::vector<std::string> keys;
    Signal due;
  };

  Task<void> collect_and_delete(ServerId, Millis op_timeout);
  Task<Unit> drain();

  Backend& backend_;
  std::map<ServerId, Batch*> collecting_;  // each server's batch that is still to be sent, which its task owns
  TaskGroup tasks_;
  Signal* on_progress_{nullptr};  // while drain() is waiting, the signal that wakes it
};

}  // namespace redlease::inline v0::detail
