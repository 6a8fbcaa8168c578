#pragma once
#include <map>
#include <string>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::cli::doctor {
using namespace detail;

/// What a sentinel says about the primary that it watches, and about the servers and sentinels around it.
struct Sentinel {
  ServerConfig at;
  std::string last_error{};  ///< why it does not report the primary; the rest is empty then
  std::string primary{};     ///< "host:port"
  Reply others{}, replicas{}, quorum{}, state{}, id{};
};

/// One item of a sentinel's lists: names and values in turn.
std::map<std::string, std::string> fields_of(const Reply&);

/// "10.0.0.5:6379", "[::1]:6379"
std::string host_and_port(const std::string& host, const std::string& port);

}  // namespace redlease::cli::doctor
