// Tests doctor with users who lack some of the ACL rules in docs/acl.md. It must name each missing rule, and granting
// that rule must fix the finding.
#include <algorithm>

#include "framework/tool/doctor.hpp"

namespace redlease {
namespace {

struct Missing {
  std::string name, rule, check, status;
};

Words everything() {
  Words rules = lease_rules();
  rules.insert(rules.end(), doctor_rules().begin(), doctor_rules().end());
  return rules;
}

std::vector<Missing> missing_rules() {
  std::vector<Missing> rows;
  const auto add = [&](const std::string& rules, const std::string& check, const std::string& status) {
    for (const std::string& rule : words(rules)) {
      std::string name;
      for (const char c : rule.substr(1)) name += std::isalnum(static_cast<unsigned char>(c)) != 0 ? c : '_';
      rows.push_back({name, rule, check, status});
    }
  };
  add("+eval +evalsha +get +set +del +pttl +pexpire +time", "acl.lease", "fail");
  add("+exists +getrange +pexpireat", "acl.lease", "warn");
  add("+zadd +zcard +zpopmin +zrange +zrank +zrem +zscore +hget +hset +hdel +ping", "acl.queue", "warn");
  add("+publish +subscribe +unsubscribe +pubsub|numsub &redlease:notify:*", "acl.wake", "warn");
  add("+info", "memory.evictions", "unknown");
  add("+scan", "keys.expiry", "unknown");
  add("+config|get", "durability.persistence", "unknown");
  // Exclusive leases work without these rules, so doctor only mentions them and the status stays "ok".
  add("+hmget +hgetall", "acl.shares", "ok");
  add("+client|setname", "acl.name", "ok");
  return rows;
}

class DoctorAcl : public ::testing::TestWithParam<Missing> {};

TEST_P(DoctorAcl, MissingAclRuleIsNamedAndGrantingItFixesCheck) {
  const Missing& missing = GetParam();
  RedisServer server({"appendonly yes"});
  RawClient raw(server.unix_url());
  Words rules = everything();
  std::erase(rules, missing.rule);
  make_user(raw, "~billing:*", rules);
  const std::string url = limited_user_url(server);
  const DoctorReport before = run_doctor(url, {"--prefix", "billing:"});
  expect_finding(before, missing.check, missing.status, missing.rule);
  EXPECT_GT(before.json.at("summary").at("refused_commands"), 0);
  // The checks that do not depend on the missing rule must still pass.
  for (const std::string& rule : words("acl.lease acl.queue acl.wake")) {
    const bool concerned =
        rule == missing.check || missing.status == "fail" || (missing.rule.starts_with("+h") && rule == "acl.queue");
    if (!concerned) {
      EXPECT_EQ(before.status(rule), "ok") << before.finding(rule);
    }
  }
  // CONFIG GET shows passwords, so no command in the advice may allow it. We treat this user as the operators' own.
  const bool is_for_operators = missing.rule == "+config|get";
  EXPECT_EQ(apply_advice(before, missing.check, raw, url), is_for_operators ? 0 : 1) << before.finding(missing.check);
  if (is_for_operators) raw.command({"ACL", "SETUSER", "limited", missing.rule});
  const DoctorReport after = run_doctor(url, {"--prefix", "billing:"});
  EXPECT_EQ(after.status(missing.check), "ok") << after.finding(missing.check);
  EXPECT_EQ(after.json.at("summary").at("refused_commands"), 0) << after.json;
  EXPECT_EQ(raw.keys(), Words{});
}

INSTANTIATE_TEST_SUITE_P(Rules, DoctorAcl, ::testing::ValuesIn(missing_rules()),
                         [](const auto& row) { return row.param.name; });

void PrintTo(const Missing& missing, std::ostream* out) { *out << missing.name; }

class DoctorUsers : public ::testing::Test {
 protected:
  RedisServer server_{{"appendonly yes"}};
  RawClient raw_{server_.unix_url()};
  const std::string url_{limited_user_url(server_)};
};

TEST_F(DoctorUsers, UserWithoutKeyAccessGetsOnlyKeyFinding) {
  make_user(raw_, "~other:*", everything());
  const DoctorReport before = run_doctor(url_, {"--prefix", "a*[b]:"});
  expect_finding(before, "acl.lease", "fail", R"(~a\*\[b\]:*)");
  EXPECT_EQ(before.status("acl.queue"), "unknown");
  EXPECT_EQ(before.status("acl.fenced_set"), "unknown");
  EXPECT_EQ(before.status("lease.cycle"), "unknown");
  EXPECT_EQ(apply_advice(before, "acl.lease", raw_, url_), 1);
  const DoctorReport after = run_doctor(url_, {"--prefix", "a*[b]:"});
  for (const auto* check :
       {"acl.lease", "acl.queue", "acl.fenced_set", "lease.cycle", "lease.handover", "lease.update"}) {
    EXPECT_EQ(after.status(check), "ok") << after.finding(check);
  }
  EXPECT_EQ(raw_.keys(), Words{});
}

TEST_F(DoctorUsers, ReadOnlyKeyAccessIsReported) {
  make_user(raw_, "%R~billing:*", everything());
  const DoctorReport before = run_doctor(url_, {"--prefix", "billing:"});
  expect_finding(before, "acl.lease", "fail", "~billing:*");
}

TEST_F(DoctorUsers, UserWithoutPermissionsFailsAndNoCheckPasses) {
  make_user(raw_, "~*", {});
  const DoctorReport report = run_doctor(url_);
  EXPECT_EQ(report.exit, 2);
  EXPECT_EQ(report.status("acl.lease"), "fail");
  expect_finding(report, "acl.wake", "warn", "leave out &redlease:notify:* if this user may use all channels");
  for (const Json& check : report.json.at("checks")) {
    const bool harmless =
        check.at("id") == "acl.name" || check.at("id") == "acl.fenced_set" || check.at("id") == "acl.shares";
    if (!harmless) {
      EXPECT_NE(check.at("status"), "ok") << check;
    }
  }
}

TEST_F(DoctorUsers, DoctorFallsBackToConfigWithoutInfo) {
  Words rules = everything();
  std::erase(rules, "+info");
  make_user(raw_, "~*", rules);
  raw_.config_set("maxmemory", "100mb");
  raw_.config_set("maxmemory-policy", "volatile-lru");
  const DoctorReport report = run_doctor(url_);
  expect_finding(report, "memory.policy", "fail", "volatile-lru");
  EXPECT_EQ(report.status("durability.persistence"), "ok");
  EXPECT_EQ(report.status("memory.evictions"), "unknown");
}

TEST_F(DoctorUsers, RenamedCommandIsNotReportedAllowed) {
  RedisServer renamed({"rename-command EVAL \"\"", "rename-command CONFIG \"\"", "rename-command INFO \"\"",
                       "rename-command ZADD \"\""});
  const DoctorReport report = run_doctor(renamed.unix_url());
  expect_finding(report, "acl.lease", "fail", "not on this server: +eval");
  expect_finding(report, "acl.queue", "warn", "not on this server: +zadd");
  for (const auto* check : {"memory.policy", "durability.persistence", "topology.product"}) {
    EXPECT_NE(report.status(check), "ok") << report.finding(check);
  }
  // Follow doctor's advice: a server without the rename-command lines passes the check.
  RedisServer fixed;
  EXPECT_EQ(run_doctor(fixed.unix_url()).status("acl.lease"), "ok");
}

TEST(RefusedScripts, DoctorAndAcquireNameTheAclRule) {
  RedisServer server;
  RawClient raw(server.unix_url());
  Words rules = everything();
  std::erase(rules, "+eval");
  std::erase(rules, "+evalsha");
  make_user(raw, "~*", rules);
  expect_finding(run_doctor(limited_user_url(server)), "acl.lease", "fail", "+eval +evalsha");
  const auto acquired = run_tool({"acquire", "k"}, {.url = limited_user_url(server)});
  EXPECT_NE(acquired.err.find("ACL SETUSER <user> +eval +evalsha"), std::string::npos) << acquired.err;
}

}  // namespace
}  // namespace redlease
