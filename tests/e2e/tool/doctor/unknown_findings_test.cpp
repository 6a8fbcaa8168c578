// Tests that doctor does not report a server as healthy if it could not run an essential check.
#include <regex>
#include <sstream>

#include "framework/tool/doctor.hpp"
#include "framework/tool/terminal.hpp"

namespace redlease {
namespace {

// These checks may warn only because the server has just started or the machine is busy, so the tests accept them.
const std::string accepted_checks = "durability.restart,lease.latency,lease.handover,clock";

class DoctorUnknownFindings : public ::testing::Test {
 protected:
  void expect_unknown(const DoctorReport& report, const std::vector<std::string>& ids) {
    EXPECT_EQ(report.exit, 3) << report.json;
    EXPECT_GE(report.json.at("summary").at("essential_unknown"), ids.size());
    for (const std::string& id : ids) {
      const Json finding = report.finding(id);
      EXPECT_EQ(finding.at("status"), "unknown") << finding;
      EXPECT_TRUE(finding.at("essential")) << finding;
      EXPECT_NE(finding.at("risk"), "") << finding;
    }
  }

  RedisServer server_{{"appendonly yes"}};
  RawClient raw_{server_.unix_url()};
  const std::string url_{limited_user_url(server_)};
};

TEST_F(DoctorUnknownFindings, LeaseOnlyUserDoesNotPassAllChecks) {
  make_user(raw_, "~*", lease_rules());
  const DoctorReport report = run_doctor(url_);
  expect_unknown(report,
                 {"topology.product", "topology.mode", "topology.role", "memory.policy", "durability.persistence"});
  EXPECT_EQ(report.status("lease.cycle"), "ok");
  // The report names all missing rules at once, and does not give them to the application's user.
  const auto reported = run_tool({"doctor", "--server-only"}, {.url = url_}).out;
  EXPECT_NE(reported.find("for operators, with this user's rules and +config|get +info +scan"), std::string::npos)
      << reported;
  EXPECT_EQ(reported.find("ACL SETUSER"), std::string::npos) << reported;
  raw_.command({"ACL", "SETUSER", "limited", "+config|get", "+info", "+scan"});
  const DoctorReport granted = run_doctor(url_, {"--accept", accepted_checks});
  EXPECT_EQ(granted.exit, 0) << granted.json;
}

TEST_F(DoctorUnknownFindings, ServerHidingSettingsDoesNotPassAllChecks) {
  RedisServer mute({"appendonly yes", "rename-command INFO \"\"", "rename-command CONFIG \"\""});
  expect_unknown(run_doctor(mute.unix_url()), {"memory.policy", "durability.persistence"});
}

TEST_F(DoctorUnknownFindings, ServerWithPausedWritesDoesNotPassAllChecks) {
  raw_.command({"CLIENT", "PAUSE", "100000", "WRITE"});
  const DoctorReport paused = run_doctor(server_.unix_url(), {"--accept", accepted_checks});
  expect_unknown(paused, {"lease.cycle"});
  expect_finding(paused, "lease.cycle", "unknown", "CLIENT PAUSE");
  // The pause may belong to a failover, so the advice must not end it.
  EXPECT_EQ(apply_advice(paused, "lease.cycle", raw_, server_.unix_url()), 0);
  raw_.command({"CLIENT", "UNPAUSE"});
  EXPECT_EQ(run_doctor(server_.unix_url(), {"--accept", accepted_checks}).exit, 0);
}

TEST_F(DoctorUnknownFindings, UnknownFindingCanBeAccepted) {
  make_user(raw_, "~*", lease_rules());
  EXPECT_EQ(run_doctor(url_, {"--accept", "topology,memory"}).exit, 3);
  const DoctorReport accepted =
      run_doctor(url_, {"--accept", "topology,memory.policy", "--accept", "durability," + accepted_checks});
  EXPECT_EQ(accepted.exit, 0) << accepted.json;
  EXPECT_TRUE(accepted.finding("memory.policy").at("accepted"));
  EXPECT_FALSE(accepted.finding("keys.expiry").at("accepted"));
  const auto in_cron =
      run_tool({"doctor", "--server-only", "--quiet", "--accept", "topology,memory,durability," + accepted_checks},
               {.url = url_});
  EXPECT_EQ(in_cron.exit, 0);
  EXPECT_EQ(in_cron.out + in_cron.err, "");
}

TEST_F(DoctorUnknownFindings, AFailureCanNotBeAccepted) {
  raw_.config_set("maxmemory", "100mb");
  raw_.config_set("maxmemory-policy", "allkeys-lru");
  expect_finding(run_doctor(server_.unix_url(), {"--accept", "memory," + accepted_checks}), "memory.policy", "fail",
                 "allkeys-lru");
}

TEST_F(DoctorUnknownFindings, AcceptingACheckThatDoesNotExistIsAUsageError) {
  for (const auto* name : {"memry", "memory.", "memory.poli", "", "host.suspended,x"}) {
    const auto result = run_tool({"doctor", "--accept", name}, {.url = server_.unix_url()});
    EXPECT_EQ(result.exit, 64) << name;
  }
}

TEST(DoctorOnATerminal, FailuresAreOnTheLastScreen) {
  const RedisServer server({"maxmemory 100mb", "maxmemory-policy volatile-lru"});
  Terminal terminal({"doctor"}, server.url());
  EXPECT_EQ(terminal.wait(), 2);
  const std::string seen = std::regex_replace(terminal.output(), std::regex("\x1b\\[[0-9]*m"), "");
  const auto first_failure = seen.find("\nfail     memory.policy");
  ASSERT_NE(first_failure, seen.npos) << seen;
  std::istringstream rest(seen.substr(first_failure + 1));
  int rows = 0;
  for (std::string line; std::getline(rest, line, '\r') && rest.ignore(); ++rows) EXPECT_LE(line.size(), 80U) << line;
  EXPECT_LT(rows, 24) << seen;
  EXPECT_TRUE(seen.ends_with("Failed: memory.policy, durability.persistence\r\n")) << seen;
}

TEST(DoctorOnATerminal, DoctorShowsProgressWithoutAlteringReport) {
  RedisServer server;
  Terminal terminal({"doctor", "--server-only"}, server.unix_url());
  EXPECT_EQ(terminal.wait(), 2);
  const std::string seen = terminal.output();
  EXPECT_NE(seen.find("checking lease.cycle ("), std::string::npos) << seen;
  const std::string report = seen.substr(seen.rfind("\r\x1b[K"));
  EXPECT_EQ(report.find("checking"), std::string::npos) << report;
  EXPECT_NE(report.find(", ttl 30 s"), std::string::npos) << report;
  Terminal quiet({"doctor", "--server-only", "--quiet"}, server.unix_url());
  quiet.wait();
  EXPECT_EQ(quiet.output().find("checking"), std::string::npos) << quiet.output();
}

}  // namespace
}  // namespace redlease
