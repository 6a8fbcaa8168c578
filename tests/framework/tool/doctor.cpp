#include "doctor.hpp"

#include <cctype>
#include <sstream>

namespace redlease::inline v0 {

Json DoctorReport::finding(const std::string& id) const {
  for (const Json& check : json.at("checks")) {
    if (check.at("id") == id) return check;
  }
  return {};
}

std::string DoctorReport::status(const std::string& id) const {
  const Json found = finding(id);
  return found.is_null() ? "" : found.at("status").get<std::string>();
}

DoctorReport run_doctor(const std::string& url, const Words& options) {
  Words arguments{"doctor", "--json", "--server-only"};
  arguments.insert(arguments.end(), options.begin(), options.end());
  const auto result = run_tool(arguments, {.url = url}, Millis(120'000));
  Json json = Json::parse(result.out, nullptr, false);
  EXPECT_TRUE(json.is_object()) << result.out << result.err;
  if (!json.is_object() || !json.contains("checks")) return {result.exit, Json{{"checks", Json::array()}}, result.err};
  EXPECT_EQ(json.at("exit"), result.exit);
  return {result.exit, std::move(json), result.err};
}

void expect_finding(const DoctorReport& report, const std::string& id, const std::string& status,
                    const std::string& found) {
  const Json finding = report.finding(id);
  ASSERT_FALSE(finding.is_null()) << id << " is not there: " << report.json << report.err;
  EXPECT_EQ(finding.at("status"), status) << finding;
  const auto text = [&](const char* field) { return finding.at(field).get<std::string>(); };
  EXPECT_NE((text("found") + text("fix")).find(found), std::string::npos) << finding;
  if (status == "fail") {
    EXPECT_EQ(report.exit, 2);
  }
  if (status == "warn") {
    EXPECT_TRUE(report.exit == 1 || report.exit == 2) << report.exit;
  }
  if (status == "fail" || status == "warn") {
    EXPECT_NE(text("risk"), "");
    EXPECT_NE(text("fix"), "");
  }
}

int apply_advice(const DoctorReport& report, const std::string& id, RawClient& server, const std::string& url) {
  std::istringstream fix(report.finding(id).at("fix").get<std::string>());
  int done = 0;
  std::string text, command;
  while (std::getline(fix, text, '`') && std::getline(fix, command, '`')) {
    Words reported = words(command);
    ++done;
    if (reported.at(0) == "redlease") {
      const std::string typed = "REDLEASE_URL='" + url + "' '" REDLEASE_TOOL "'" + command.substr(reported[0].size());
      EXPECT_EQ(std::system(typed.c_str()), 0) << typed;
    } else {
      const RawReply reply = server.command(reported);
      EXPECT_NE(reply.kind, RawReply::Kind::error) << command << ": " << reply.text;
    }
  }
  return done;
}

void expect_fixed(const std::string& url, const std::string& id, const Words& options) {
  Json last;
  const bool fixed = eventually(
      [&] {
        const DoctorReport report = run_doctor(url, options);
        last = report.finding(id);
        return report.status(id) == "ok";
      },
      Millis(60'000));
  EXPECT_TRUE(fixed) << last;
}

Words words(const std::string& text) {
  std::istringstream in(text);
  return {std::istream_iterator<std::string>(in), {}};
}

const Words& lease_rules() {
  static const Words rules = words(
      "&redlease:notify:* +eval +evalsha +get +getrange +set +del +pttl +pexpire +pexpireat +exists +time +zadd +zcard "
      "+zpopmin "
      "+zrange +zrank "
      "+zrem "
      "+zscore +hmget +hgetall +hget +hset +hdel +publish +subscribe +unsubscribe +pubsub|numsub +pubsub|shardnumsub "
      "+ping");
  return rules;
}

const Words& doctor_rules() {
  static const Words rules = words("+info +scan +config|get +client|setname +exists");
  return rules;
}

void make_user(RawClient& server, const std::string& keys, const Words& rules) {
  Words command{"ACL", "SETUSER", "limited", "reset", "on", ">word", keys};
  // Redis 6.0 has no rules for channels.
  const bool channels = server.command({"ACL", "SETUSER", "limited", "resetchannels"}).text == "OK";
  if (channels) command.emplace_back("resetchannels");
  for (const std::string& rule : rules) {
    if (channels || !rule.starts_with('&')) command.push_back(rule);
  }
  ASSERT_EQ(server.command(command).text, "OK");
}

std::string limited_user_url(const RedisServer& server) { return "unix://limited:word@" + server.socket_path(); }

}  // namespace redlease::inline v0
