#pragma once
// Declares Deployment, which runs the real servers of one topology and lists the faults that can be injected there.
#include <memory>
#include <string>
#include <vector>

#include "fault.hpp"
#include "framework/safety/contest.hpp"

namespace redlease::inline v0 {

class Deployment {
 public:
  virtual ~Deployment() = default;

  /// Returns the URL for the client with this id.
  virtual std::string url(int id) = 0;
  /// Returns the server for clients that use SET NX PX without redlease, or null if the topology has no such clients.
  virtual const RedisServer* plain_server() { return nullptr; }
  /// Returns all servers that store leases.
  virtual std::vector<RedisServer*> servers() = 0;
  /// Returns the two lease names that the clients contend for.
  virtual std::vector<std::string> keys() { return {"hot", "warm"}; }

  /// Returns the faults under which a lease must never have two holders.
  virtual std::vector<Fault> safe_faults() = 0;
  /// Returns the faults that may give a lease two holders. The list must begin with faults_that_lose_data().
  virtual std::vector<Fault> lossy_faults() = 0;
  /// Returns the faults that can stay in effect while one of the safe_faults() is injected. On its own, none of them
  /// may give a lease two holders.
  virtual std::vector<BackgroundFault> background_faults() = 0;
  /// Waits until the deployment is healthy again after a fault, so that each primary has its replica.
  virtual void restore() {}
  /// Returns the clients' settings. `lossy` is true for the round that injects lossy_faults().
  virtual ContestConfig config(bool lossy) const = 0;

  /// Shuts the server down, and returns the violations that its append-only file shows for this key. Returns nothing if
  /// the topology has no complete record of the key's history.
  virtual std::vector<std::string> violations_in_history(const std::string&) { return {}; }
};

enum class Persistence : std::uint8_t { off, everysec, always };

std::unique_ptr<Deployment> one_server(Persistence);
std::unique_ptr<Deployment> quorum_of_three(Persistence);
std::unique_ptr<Deployment> sentinel_group(Persistence);
std::unique_ptr<Deployment> cluster_of_six(Persistence);

/// Returns the lines of redis.conf that select this kind of persistence.
std::vector<std::string> lines_for(Persistence);

}  // namespace redlease::inline v0
