#pragma once
#include <array>
#include <string>
#include <vector>

#include "deployment.hpp"

namespace redlease::inline v0 {

/// Processes that use one name as semaphore, reader, one of several names, leader and periodic job. Only for faults
/// under which exclusion is promised.
class KindsContest {
 public:
  explicit KindsContest(Deployment&);
  /// Stops or kills one of them.
  Fault client_fault();
  /// Waits until each is served again, ends them, and returns the rules that were broken.
  std::vector<std::string> finish();

 private:
  static constexpr int clients = 4;
  void run_client(const std::string& url, int id);
  void take_turn(Client&, Dice&, int id, bool is_quorum);
  void check_holders();

  const ContestConfig config_;
  const std::array<LeaseKey, 2> keys_;
  Board board_;
  SharedPage counts_, holders_, periods_;
  Contest contest_;
};

}  // namespace redlease::inline v0
