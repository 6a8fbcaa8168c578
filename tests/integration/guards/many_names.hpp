#pragma once
// Makes the names for tests that hold many leases at once.
#include <string>
#include <vector>

#include "redlease/redlease.hpp"

namespace redlease::each_backend {

inline std::vector<LeaseKey> many_names(int count) {
  std::vector<LeaseKey> names;
  for (int i = 0; i < count; ++i) names.emplace_back(std::to_string(i));
  return names;
}

}  // namespace redlease::each_backend
