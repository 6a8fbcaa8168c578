#pragma once
// Functions that take server URLs apart, and add or remove their passwords. The Context uses them to build both the URL
// that it connects to and the URLs that it may show. Any thread may call them.
#include <string>
#include <string_view>
#include <vector>

#include "redlease/endpoint.hpp"

namespace redlease::cli {

inline bool names_quorum(std::string_view url) noexcept { return url.starts_with("quorum:"); }

/// Splits a quorum's URL into the URLs of its servers. Any other URL is returned as the only element.
std::vector<std::string> server_urls(const std::string& url);

/// Returns the URL with the password added in percent-encoding. In a quorum's URL, it is added to each server that has
/// no password yet. Throws Failure with Exit::usage if every server already has one, or if the password would be sent
/// in clear to one server although another has TLS.
std::string with_password(const std::string& url, std::string_view password);

/// Adds the sentinels' password to a Sentinel URL, and returns any other URL unchanged. Throws Failure with Exit::usage
/// if the URL already has such a password.
std::string with_sentinel_password(const std::string& url, std::string_view password);

/// Whether the URL names a user for its sentinels, but no password for them.
bool has_only_sentinel_user(const std::string& url);

/// Whether at least one server in the URL has a password. A password for sentinels does not count.
bool has_password(const std::string& url);

/// Whether at least one server in the URL has no password.
bool lacks_password(const std::string& url);

/// Whether all servers in the URL have the same user.
bool has_one_user(const std::string& url);

/// Whether the URL is valid, and reaches any server or sentinel over TLS.
bool uses_tls(const std::string& url);

/// Whether `other` names each server of `url` too. Logins and databases do not matter.
bool names_only_servers_of(const std::string& url, const std::string& other);

/// If this argument of main() is a server's URL, perhaps after "NAME=", overwrites its passwords, so that ps(1) no
/// longer shows them.
void overwrite_passwords(char* word);

/// Returns the URL of one node of a cluster. The user and the password are copied from the cluster's URL.
std::string node_url(const std::string& cluster_url, const Endpoint& node);

/// Removes all passwords from the URL, including that of the sentinels. User names are kept.
std::string without_password(const std::string& url);

/// Like without_password(), but also replaces each user without a password, except "default", by "USER". For redis-cli,
/// the word in redis://word@host is the password, so it may be one here too.
std::string without_possible_password(const std::string& url);

/// Whether a word of the command line begins with the URL of a server that seems to contain a password. "NAME=" may
/// stand before the URL.
bool is_url_with_password(const std::string& text);

/// Makes a word of the command line safe to quote. Returns "…" if it looks as if it may contain a password, as a
/// mistyped URL does. Returns any other word unchanged.
std::string without_secret(const std::string& word);

}  // namespace redlease::cli
