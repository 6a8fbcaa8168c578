#pragma once
// Converts leases to JSON for the --json output of ls, show, watch and trace. Any thread may call these functions.
#include <cstdint>
#include <optional>
#include <string>

#include "cli/input/context.hpp"

namespace redlease::cli {

/// Returns one lease in the JSON format that docs/tool.md describes.
Json lease_json(const std::string& key, const LeaseInfo&);

/// Returns the fields kind, permits, limit and slot, which say how a holder or waiter shares a lease with others.
Json share_json(const Share&, std::optional<std::uint32_t> slot = {});

/// Describes one holder, as in the list `holders` of a lease.
Json holder_json(const LeaseInfo::Holder&);

}  // namespace redlease::cli
