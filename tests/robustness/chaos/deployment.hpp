#pragma once
// The servers of each topology, and the faults that are tried there.
#include <memory>
#include <string>
#include <vector>

#include "fault.hpp"
#include "framework/safety/contest.hpp"

namespace redlease::inline v0 {

class Deployment {
 public:
  virtual ~Deployment() = default;

  virtual std::string url(int id) = 0;                                 ///< for the client with this id
  virtual const RedisServer* plain_server() { return nullptr; }        ///< for plain SET NX PX clients; null: none
  virtual std::vector<RedisServer*> servers() = 0;                     ///< all that store leases
  virtual std::vector<std::string> keys() { return {"hot", "warm"}; }  ///< the two that are contended for

  virtual std::vector<Fault> safe_faults() = 0;   ///< exclusion is promised under these
  virtual std::vector<Fault> lossy_faults() = 0;  ///< it may fail under these; first faults_that_lose_data()
  /// Exclusion is promised under each of these alone. Any safe fault can strike meanwhile.
  virtual std::vector<BackgroundFault> background_faults() = 0;
  /// Returns when all servers are in their places again, after a fault.
  virtual void restore() {}
  /// For the contenders; `lossy`: while lossy faults are tried.
  virtual ContestConfig config(bool lossy) const = 0;

  /// What contradicts the promises in the server's own history of this key, if there is one that is whole. Stops the
  /// server.
  virtual std::vector<std::string> violations_in_history(const std::string&) { return {}; }
};

enum class Persistence : std::uint8_t { off, everysec, always };

std::unique_ptr<Deployment> one_server(Persistence);
std::unique_ptr<Deployment> quorum_of_three(Persistence);
std::unique_ptr<Deployment> sentinel_group(Persistence);
std::unique_ptr<Deployment> cluster_of_six(Persistence);

/// Lines for redis.conf.
std::vector<std::string> lines_for(Persistence);

}  // namespace redlease::inline v0
