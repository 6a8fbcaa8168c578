#pragma once
#include <array>
#include <string>
#include <vector>

#include "deployment.hpp"

namespace redlease::inline v0 {

/// Runs client processes that all use the same name in different ways: as a semaphore, as a read lock, as one of
/// several names, for leader election and for a periodic job. Use it only with faults under which mutual exclusion is
/// guaranteed.
class KindsContest {
 public:
  explicit KindsContest(Deployment&);
  /// Returns a fault that pauses one of the processes, and then resumes or kills it.
  Fault client_fault();
  /// Waits until each process has been granted a lease again, ends the processes, and returns the rules that were
  /// broken.
  std::vector<std::string> finish();

 private:
  static constexpr int clients = 4;
  void run_client(const std::string& url, int id);
  void take_turn(Client&, Dice&, int id, bool is_quorum);
  void check_holders();

  const ContestConfig config_;
  const std::array<LeaseKey, 2> keys_;
  ContestState state_;
  SharedPage counts_, holders_, periods_;
  Contest contest_;
};

}  // namespace redlease::inline v0
