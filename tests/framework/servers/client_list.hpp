#pragma once
#include <initializer_list>
#include <sstream>
#include <string>

#include "raw_client.hpp"

namespace redlease::inline v0 {

/// Closes the connections whose line in CLIENT LIST fits, but neither those of replicas nor the asking client's own.
/// Returns how many.
template <class Fits>
long long kill_clients(RawClient& client, Fits fits, std::initializer_list<const char*> types = {"normal", "pubsub"}) {
  long long killed = 0;
  for (const char* type : types) {
    std::istringstream lines(client.command({"CLIENT", "LIST", "TYPE", type}).text);
    for (std::string line; std::getline(lines, line);) {
      if (!fits(line)) continue;
      const std::string id = line.substr(3, line.find(' ') - 3);
      killed += client.command({"CLIENT", "KILL", "ID", id, "SKIPME", "yes"}).integer;
    }
  }
  return killed;
}

/// Sentinels name their connections so.
inline bool is_of_sentinel(const std::string& line) { return line.find(" name=sentinel-") != line.npos; }

}  // namespace redlease::inline v0
