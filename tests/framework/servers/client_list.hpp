#pragma once
#include <initializer_list>
#include <sstream>
#include <string>

#include "raw_client.hpp"

namespace redlease::inline v0 {

/// Closes each connection whose line in CLIENT LIST satisfies `fits`, and returns how many it closed. It spares the
/// connections of replicas, and that of `client` itself.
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

/// Returns whether a line of CLIENT LIST describes a sentinel's connection, which is recognizable by its name.
inline bool is_of_sentinel(const std::string& line) { return line.find(" name=sentinel-") != line.npos; }

}  // namespace redlease::inline v0
