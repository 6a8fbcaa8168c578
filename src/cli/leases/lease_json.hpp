#pragma once
#include <cstdint>
#include <optional>
#include <string>

#include "cli/input/context.hpp"

namespace redlease::cli {

/// One lease in the schema of docs/tool.md.
Json lease_json(const std::string& key, const LeaseInfo&);

/// The fields that holders, waiters, events and spans have for their share: kind, permits, limit, slot.
Json share_json(const Share&, std::optional<std::uint32_t> slot = {});

}  // namespace redlease::cli
