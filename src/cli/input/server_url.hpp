#pragma once
#include <string>
#include <string_view>
#include <vector>

#include "redlease/endpoint.hpp"

namespace redlease::cli {

inline bool names_quorum(std::string_view url) noexcept { return url.starts_with("quorum:"); }

/// The URLs of the servers, as they stand in it: those of a quorum, or the URL itself.
std::vector<std::string> server_urls(const std::string& url);

/// The URL with the password added, percent-encoded. In a quorum's URL each server gets it that has none yet. Throws
/// Failure (usage) if every server already has a password.
std::string with_password(const std::string& url, std::string_view password);

/// The URL with the password of its sentinels added, if it has sentinels. Throws Failure (usage) if it has one already.
std::string with_sentinel_password(const std::string& url, std::string_view password);

/// Whether it names a user for its sentinels, and no password for them.
bool has_only_sentinel_user(const std::string& url);

/// Whether it has the password of a server. That of a sentinel does not count.
bool has_password(const std::string& url);

/// Whether with_password() has a server to give one.
bool lacks_password(const std::string& url);

/// The URL of one node of a cluster, with the user and password of the cluster's.
std::string node_url(const std::string& cluster_url, const Endpoint& node);

/// The URL without the passwords in it, those of sentinels included; the users stay.
std::string without_password(const std::string& url);

}  // namespace redlease::cli
