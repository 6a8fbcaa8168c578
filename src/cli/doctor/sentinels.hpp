#pragma once
// The replies that doctor gets from sentinels. The check sentinel.servers asks all sentinels in parallel, and stores
// their replies in the Probe. The other sentinel checks then read them on the Probe's thread.
#include <map>
#include <string>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::cli::doctor {
using namespace detail;

/// What a sentinel says about the primary that it watches, and about the servers and sentinels around it.
struct Sentinel {
  ServerConfig at;
  std::string last_error{};  ///< why the sentinel did not name a primary, or empty if it did
  std::string primary{};     ///< the primary's address as "host:port"
  /// The replies to SENTINEL SENTINELS, REPLICAS, CKQUORUM, MASTER and MYID, in this order.
  Reply others{}, replicas{}, quorum{}, state{}, id{};
};

/// Turns a sentinel's description of a server, an array in which names and values alternate, into a map.
std::map<std::string, std::string> fields_of(const Reply&);

}  // namespace redlease::cli::doctor
