#pragma once
// Helpers that run `redlease doctor`, check its findings, and apply the fixes that it suggests.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "framework/servers/raw_client.hpp"
#include "redlease/testing/redis_server.hpp"
#include "tool.hpp"

namespace redlease::inline v0 {

using Json = nlohmann::json;
using Words = std::vector<std::string>;

struct DoctorReport {
  int exit;
  Json json;
  std::string err;
  /// Returns the finding of the check `id`, or null if the report has none.
  Json finding(const std::string& id) const;
  std::string status(const std::string& id) const;
};

/// Runs `redlease doctor --json` against `url`. It skips the checks of the local host, which a test cannot control.
DoctorReport run_doctor(const std::string& url, const Words& options = {});

/// Expects that the check `id` has this status, and that the text `found` occurs in the finding's "found" or "fix". For
/// a warning or a failure, it also expects a risk, a fix and a matching exit code.
void expect_finding(const DoctorReport&, const std::string& id, const std::string& status, const std::string& found);

/// Runs each command that appears between backticks in the finding's "fix", and returns how many there were. A command
/// that begins with "redlease" is run in a shell, and any other is sent to the server. If a command fails, so does the
/// test.
int apply_advice(const DoctorReport&, const std::string& id, RawClient& server, const std::string& url);

/// Reruns the doctor for up to a minute, and expects that the check `id` becomes "ok".
void expect_fixed(const std::string& url, const std::string& id, const Words& options = {});

/// Splits a text into words at whitespace.
Words words(const std::string&);
/// Returns the ACL rules that leases need, as docs/acl.md lists them.
const Words& lease_rules();
/// Returns the additional ACL rules that the doctor needs.
const Words& doctor_rules();
/// Creates the user "limited" with the password "word". It may use only the channels that `rules` allow.
void make_user(RawClient&, const std::string& keys, const Words& rules);
std::string limited_user_url(const RedisServer&);

}  // namespace redlease::inline v0
