#include "cli/doctor/probe.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/quantity.hpp"

namespace redlease::cli::doctor {
namespace {

constexpr Millis probe_connect_timeout{5'000};
constexpr int max_failures_in_a_row = 3;

std::string describe_bad_reply(const Reply& reply) {
  if (reply.is_error() && reply.text.starts_with("ERR unknown command")) return "is disabled or renamed on this server";
  if (reply.is_error()) return fmt::format("was refused ({})", reply.first_word());
  return "got a reply of the wrong type";
}

// Returns the ACL rule that allows a command, such as "+get" for GET.
std::string rule_for(const std::string& command) {
  if (command == "CONFIG") return "+config|get";
  std::string rule = "+";
  for (const char c : command) rule += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return rule;
}

}  // namespace

Probe::Probe(const Context& context, DoctorOptions options, std::stop_token stop)
    : context_(context),
      options_(std::move(options)),
      endpoint_(server_config(context)),
      stop_(std::move(stop)),
      end_(deadline_in(options_.limit)),
      connection_(endpoint_) {
  if (options_.scratch_key.empty()) {
    options_.scratch_key = random_scratch_key();
    options_.scratch_is_free = true;
  }
  // LeaseKey throws std::invalid_argument if the name is invalid, with or without the prefix.
  const LeaseKey with_prefix(scratch_key());
  const LeaseKey without_prefix(options_.scratch_key);
  const auto opened = connection_.open({std::min(deadline_in(context_.timeout(probe_connect_timeout)), end_), stop_});
  if (!opened.has_value()) throw failure(opened.error());
  server_ = endpoint().sentinels.empty() ? endpoint() : parse_server(opened.value());
  if (!options_.scratch_is_free) require_unused_scratch();
  first_time_ = best_time(9);
}

Probe::~Probe() {
  try {
    if (wrote_scratch_) remove_scratch();
  } catch (...) {
    // A failed cleanup is harmless, because the keys of the test lease expire by themselves.
  }
}

Verdict Probe::unknown(const std::string& before) const {
  Verdict verdict = doctor::unknown(before + last_error_.why);
  verdict.rule = last_error_.rule;
  if (!last_error_.rule.empty()) {
    verdict.fix = advise_rules({last_error_.rule});
  } else if (last_error_.hung_up) {
    verdict.fix = "run doctor against the server itself, not a proxy that forwards only some commands";
  }
  return verdict;
}

std::string Probe::advise_rules(const std::set<std::string>& rules) const {
  if (!rules.contains("+config|get"))
    return fmt::format("`ACL SETUSER {} {}`, so that doctor can check this", context_.user(), fmt::join(rules, " "));
  return fmt::format(
      "create a user for operators, with this user's rules and {}, and run doctor as that one. Do not allow "
      "applications CONFIG GET, which shows passwords",
      fmt::join(rules, " "));
}

Millis Probe::op_timeout() const {
  return options_.op_timeout > Millis(0) ? options_.op_timeout
                                         : LeaseOptions{.ttl = options_.ttl}.op_timeout_or_default();
}

Millis Probe::left() const { return std::max(Millis(0), std::chrono::duration_cast<Millis>(end_ - LeaseClock::now())); }

Millis Probe::call_timeout() const {
  if (!first_time_) return context_.timeout(Millis(2'000));
  return context_.timeout(
      std::clamp(std::chrono::ceil<Millis>(first_time_->round_trip() * 8), Millis(2'000), Millis(10'000)));
}

Cancellation Probe::cancellation() const { return {std::min(deadline_in(call_timeout()), end_), stop_}; }

// Opens the connection if it is closed. After several timeouts or failed connects in a row it gives up, so that each
// remaining check does not wait for a dead server again.
bool Probe::connect() {
  if (connection_.is_open()) return true;
  if (left() == Millis(0)) {
    set_last_error(fmt::format("the --limit of {} was reached", show(options_.limit)));
    return false;
  }
  if (failures_in_a_row_ >= max_failures_in_a_row) {
    set_last_error("the server has stopped replying");
    return false;
  }
  const auto opened = connection_.open(cancellation());
  if (!opened.has_value()) {
    ++failures_in_a_row_;
    set_last_error(user_message(opened.error()));
    return false;
  }
  return true;
}

void Probe::count(const Reply& reply) {
  if (reply.is_error() && reply.first_word() == "NOPERM") ++refusals_;
}

std::vector<QueryResult> Probe::ask_all(const std::vector<Words>& commands) {
  std::vector<QueryResult> results(commands.size());
  bool one_by_one = commands.size() == 1;
  for (std::size_t next = 0; next < commands.size();) {
    if (!connect()) break;
    const std::size_t end = one_by_one ? next + 1 : commands.size();
    const auto encode = [&](Encoder& out) {
      for (std::size_t i = next; i < end; ++i) {
        append_command(out.output, std::vector<std::string_view>(commands[i].begin(), commands[i].end()));
        ++out.replies;
      }
    };
    const auto replies = connection_.call(encode, cancellation());
    if (replies.has_value()) {
      failures_in_a_row_ = 0;
      for (const Reply& reply : replies.value()) {
        count(reply);
        results[next++].reply = reply;
      }
    } else if (replies.error().code == Errc::timed_out || replies.error().code == Errc::cancelled) {
      ++failures_in_a_row_;
      set_last_error("the request timed out");
      break;
    } else if (!one_by_one) {
      // The connection was closed, and all replies are lost. Repeat the commands singly to find which one caused that.
      one_by_one = true;
    } else {
      const bool is_bad_reply = replies.error().code == Errc::bad_reply;
      set_last_error(is_bad_reply ? user_message(replies.error())
                                  : fmt::format("the connection was closed after {}", commands[next].front()));
      last_error_.hung_up = true;
      last_error_.is_bad_reply = is_bad_reply;
      results[next++].hung_up = true;
    }
  }
  return results;
}

std::optional<Reply> Probe::ask(Words words) { return ask_all({std::move(words)}).front().reply; }

QueryResult Probe::ask_and_close(Words words) {
  QueryResult result = ask_all({std::move(words)}).front();
  connection_.close();
  return result;
}

std::optional<Reply> Probe::ask_for(Reply::Kind kind, Words words) {
  const std::string command = words.front();
  auto reply = ask(std::move(words));
  if (!reply || reply->kind == kind) return reply;
  set_last_error(fmt::format("{} {}", command, describe_bad_reply(*reply)));
  if (reply->is_error() && reply->first_word() == "NOPERM") {
    last_error_.rule = rule_for(command);
    missing_rules_.insert(last_error_.rule);
  }
  return std::nullopt;
}

}  // namespace redlease::cli::doctor
