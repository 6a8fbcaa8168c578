// The parts of Probe that read INFO, CONFIG GET and TIME, and that word advice to suit a managed or self-run server.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>

#include "cli/doctor/probe.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::cli::doctor {

std::map<std::string, std::string> info_fields(std::string_view text) {
  std::map<std::string, std::string> fields;
  while (!text.empty()) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    // Each loaded module has a line such as "module:name=crdt,ver=…". Split at the colon, all these lines would have
    // the field name "module". So split them at the comma, which gives the field name "module:name=crdt".
    const auto colon = line.starts_with("module:") ? line.find(',') : line.find(':');
    if (colon != line.npos && !line.starts_with('#')) fields.emplace(line.substr(0, colon), line.substr(colon + 1));
  }
  return fields;
}

std::optional<std::int64_t> to_integer(const std::optional<std::string>& text) {
  return text ? number_in<std::int64_t>(*text) : std::nullopt;
}

void Probe::fetch_info() {
  if (!asked_info_) {
    asked_info_ = true;
    if (const auto reply = ask_for(Reply::Kind::text, {"INFO"})) {
      info_ = info_fields(reply->text);
      if (info_.empty()) set_last_error("INFO returned nothing");
    }
    if (info_.empty()) no_info_ = last_error_;
  }
  if (no_info_) last_error_ = *no_info_;
}

std::optional<std::string> Probe::info(const std::string& field) {
  fetch_info();
  if (const auto found = info_.find(field); found != info_.end()) return found->second;
  if (!no_info_) set_last_error(fmt::format("INFO does not report {}", field));
  return std::nullopt;
}

std::optional<std::string> Probe::fact(const std::string& field, const std::string& setting) {
  // While the server is loading its append-only file, INFO wrongly says that it has none. So read the setting instead.
  if (field == "aof_enabled" && info("loading") == "1") return config(setting);
  if (auto reported = info(field)) return reported;
  if (auto set = config(setting)) return set;
  // INFO and CONFIG GET have both failed. Make last_error() name the problem with INFO, since more checks depend on
  // that command.
  info(field);
  return std::nullopt;
}

std::optional<std::int64_t> Probe::number(const std::string& field) {
  const auto text = info(field);
  const auto value = to_integer(text);
  if (text && !value) set_last_error(fmt::format("{} in INFO is not a number", field));
  return value;
}

// The first call asks for one setting, and fetches all others in one round trip only if that succeeds. Asking for all
// at once would record a dozen refusals in the ACL LOG of a server that denies CONFIG GET.
std::optional<std::string> Probe::config(const std::string& name) {
  static const std::vector<std::string> settings{"active-replica",
                                                 "appendfsync",
                                                 "appendonly",
                                                 "cluster-allow-reads-when-down",
                                                 "cluster-node-timeout",
                                                 "cluster-replica-validity-factor",
                                                 "cluster-require-full-coverage",
                                                 "io-threads",
                                                 "maxclients",
                                                 "maxmemory",
                                                 "maxmemory-policy",
                                                 "min-replicas-to-write",
                                                 "no-appendfsync-on-rewrite",
                                                 "repl-diskless-load",
                                                 "replica-ignore-maxmemory",
                                                 "replica-read-only",
                                                 "save",
                                                 "stop-writes-on-bgsave-error"};
  const auto learn = [this](const Reply& reply) {
    if (reply.kind == Reply::Kind::array && reply.elements == 2 && reply.items[1].kind == Reply::Kind::text) {
      config_.emplace(reply.items[0].text, reply.items[1].text);
    }
  };
  if (!asked_config_) {
    asked_config_ = true;
    if (const auto first = ask_for(Reply::Kind::array, {"CONFIG", "GET", name})) {
      learn(*first);
      std::vector<Words> others;
      for (const std::string& setting : settings) others.push_back({"CONFIG", "GET", setting});
      for (const QueryResult& result : ask_all(others)) {
        if (result.reply) learn(*result.reply);
      }
    } else {
      no_config_ = last_error_;
    }
  }
  if (const auto found = config_.find(name); found != config_.end()) return found->second;
  if (no_config_) {
    last_error_ = *no_config_;
    return std::nullopt;
  }
  set_last_error(fmt::format("CONFIG GET does not report {}", name));
  return std::nullopt;
}

std::string Probe::advise(std::string_view own, std::string_view managed) {
  // may_be_managed() relies on the result of CONFIG GET, so send that command now unless a check has already done so.
  config("appendonly");
  if (!may_be_managed()) return std::string(own);
  return fmt::format("on a managed service, {}. On your own server, {}", managed, own);
}

std::string Probe::advise_settings(const Names& settings) {
  const std::string& first = settings.front();
  if (!config(first.substr(0, first.find(' ')))) {
    return fmt::format("set \"{}\" in your provider's settings (parameter group) or the configuration file",
                       fmt::join(settings, "\" and \""));
  }
  Names at_once;
  Names steps;
  for (const std::string& setting : settings) {
    if (setting.starts_with("io-threads ")) {
      steps.push_back(fmt::format("set \"{}\" in the configuration file, and restart the server", setting));
    } else {
      at_once.push_back(fmt::format("`CONFIG SET {}`", setting));
    }
  }
  if (!at_once.empty()) {
    const bool turns_on_aof = std::ranges::count(settings, "appendonly yes") > 0;
    const std::string_view keep = turns_on_aof ? keep_append_only : "then CONFIG REWRITE to keep it";
    steps.insert(steps.begin(), fmt::format("{}, {}", fmt::join(at_once, " and "), keep));
  }
  return fmt::format("{}", fmt::join(steps, "; then "));
}

std::string Probe::advise_settings(const Names& settings, std::string_view managed) {
  if (config("appendonly")) return advise_settings(settings);
  return advise(fmt::format("set \"{}\"", fmt::join(settings, "\" and \"")), managed);
}

std::optional<Names> Probe::missing_for_durability() {
  // With I/O threads, some servers send replies and messages before they have synced.
  static const std::vector<std::pair<std::string, std::string>> durable{
      {"appendfsync", "always"}, {"no-appendfsync-on-rewrite", "no"}, {"io-threads", "1"}};
  const auto aof = fact("aof_enabled", "appendonly");
  if (!aof) return std::nullopt;
  Names missing;
  if (*aof != "1" && *aof != "yes") missing.emplace_back("appendonly yes");
  bool is_hidden = false;
  for (const auto& [name, value] : durable) {
    const auto actual = config(name);
    if (!actual) {
      is_hidden = true;
    } else if (*actual != value) {
      missing.push_back(fmt::format("{} {}", name, value));
    }
  }
  if (is_hidden && missing.empty()) return std::nullopt;
  return missing;
}

std::optional<TimeSample> Probe::time() {
  const auto wall = [] { return std::chrono::system_clock::now().time_since_epoch(); };
  const auto wall_before = wall();
  const Deadline before = LeaseClock::now();
  const auto reply = ask_for(Reply::Kind::array, {"TIME"});
  const Deadline after = LeaseClock::now();
  if (!reply) return std::nullopt;
  const auto part = [&](std::size_t i) {
    return reply->elements == 2 ? to_integer(reply->items[i].text) : std::nullopt;
  };
  const auto seconds = part(0), micros = part(1);
  constexpr std::int64_t far_future = 1LL << 40;  // this bound keeps the time in microseconds from overflowing
  const bool valid_seconds = seconds && *seconds >= 0 && *seconds <= far_future;
  const bool valid_micros = micros && *micros >= 0 && *micros < 1'000'000;
  if (!valid_seconds || !valid_micros) {
    set_last_error("TIME returned an invalid time");
    return std::nullopt;
  }
  const auto here = std::chrono::duration_cast<std::chrono::microseconds>((wall_before + wall()) / 2);
  return TimeSample{before, after, *seconds * 1'000'000 + *micros, here.count()};
}

std::optional<TimeSample> Probe::best_time(int samples) {
  std::optional<TimeSample> best;
  const Deadline enough = deadline_in(Millis(200));
  for (int i = 0; i < samples && (i == 0 || LeaseClock::now() < enough); ++i) {
    const auto sample = time();
    if (!sample) break;
    if (!best || sample->round_trip() < best->round_trip()) best = sample;
  }
  return best;
}

}  // namespace redlease::cli::doctor
