// The checks sentinel.*, which find out whether the sentinels in the URL agree, and can replace a failed primary.
#include "cli/doctor/sentinels.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <future>
#include <set>

#include "cli/base/flags.hpp"
#include "cli/base/quantity.hpp"
#include "cli/doctor/independence.hpp"
#include "cli/doctor/probe.hpp"
#include "redlease/detail/backend/blocking.hpp"
#include "redlease/detail/base/address_text.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::cli::doctor {
namespace {

Sentinel ask_sentinel(const ServerConfig& at, const std::string& name, const Cancellation& cancellation) {
  Sentinel sentinel{at};
  const auto encode = [&](Encoder& out) {
    for (const auto* what : {"GET-MASTER-ADDR-BY-NAME", "SENTINELS", "REPLICAS", "CKQUORUM", "MASTER"}) {
      out.command({"SENTINEL", what, name});
    }
    out.command({"SENTINEL", "MYID"});
  };
  const auto replies = BlockingConnection(at).call(encode, cancellation);
  if (!replies.has_value()) {
    sentinel.last_error = user_message(replies.error());
    return sentinel;
  }
  auto next = replies.value().begin();
  const Reply& primary = *next++;
  for (Reply* into : {&sentinel.others, &sentinel.replicas, &sentinel.quorum, &sentinel.state, &sentinel.id}) {
    *into = *next++;
  }
  if (primary.is_error()) {
    sentinel.last_error = fmt::format("{} answered {}", at.display, primary.text);
  } else if (primary.elements != 2) {
    sentinel.last_error = fmt::format("{} monitors no primary named {}", at.display, name);
  } else {
    sentinel.primary = host_and_port(primary.items[0].text, primary.items[1].text);
  }
  return sentinel;
}

std::vector<Sentinel> ask_each_address(const ServerConfig& host, const std::string& name,
                                       const Cancellation& cancellation) {
  const auto addresses = resolve_endpoint(host, cancellation);
  if (!addresses.has_value()) return {{host, user_message(addresses.error())}};
  std::vector<std::future<Sentinel>> results;
  for (const ServerConfig& at : addresses.value()) {
    results.push_back(std::async(std::launch::async, [&] { return ask_sentinel(at, name, cancellation); }));
  }
  std::vector<Sentinel> sentinels(results.size());
  std::ranges::transform(results, sentinels.begin(), [](auto& result) { return result.get(); });
  return sentinels;
}

// Whether the URL leads to all sentinels that exist. Several addresses may lead to the same one.
Verdict coverage(const std::vector<Sentinel>& sentinels) {
  std::set<std::string> reached;
  std::size_t existing = 0;
  for (const Sentinel& each : sentinels) {
    reached.insert(each.id.kind == Reply::Kind::text ? each.id.text : each.at.display);
    auto fields = fields_of(each.state);
    existing = std::max(existing, number_in<std::size_t>(fields["num-other-sentinels"]).value_or(0) + 1);
  }
  if (reached.size() >= existing) return ok(fmt::format("{0} of {0} in the URL can be reached", sentinels.size()));
  return warn(
      fmt::format("the URL leads to {} of {} sentinels", reached.size(), existing),
      "a new client that reaches only cut-off sentinels uses the former primary, so a lease can have two holders",
      "list every sentinel in the URL, or use a host name that resolves to all of them; do not use a load balancer");
}

Verdict servers(Probe& probe) {
  const Cancellation cancellation{deadline_in(std::min(probe.left(), probe.call_timeout())), probe.stop()};
  std::vector<std::future<std::vector<Sentinel>>> results;
  for (const ServerConfig& at : probe.endpoint().sentinels) {
    results.push_back(
        std::async(std::launch::async, [&] { return ask_each_address(at, probe.endpoint().primary, cancellation); }));
  }
  Names errors;
  for (auto& result : results) {
    for (Sentinel& sentinel : result.get()) {
      if (!sentinel.last_error.empty()) errors.push_back(sentinel.last_error);
      probe.sentinels.push_back(std::move(sentinel));
    }
  }
  const std::size_t all = probe.sentinels.size();
  if (errors.empty()) return coverage(probe.sentinels);
  return warn(fmt::format("{} of {} in the URL cannot be used: {}", errors.size(), all, fmt::join(errors, "; ")),
              "clients that reach no sentinel do not learn which server is the primary",
              "start these sentinels, fix the network between them and this host, or correct the URL");
}

Verdict primary(Probe& probe) {
  std::map<std::string, Names> named;
  for (const Sentinel& sentinel : probe.sentinels) {
    if (sentinel.last_error.empty()) named[sentinel.primary].push_back(sentinel.at.display);
  }
  if (named.empty()) return unknown("no sentinel reports it");
  if (named.size() == 1) return ok(named.begin()->first);
  Names each;
  for (const auto& [address, by] : named) each.push_back(fmt::format("{} according to {}", address, listed(by)));
  return fail(fmt::format("{}", fmt::join(each, "; ")),
              "clients that ask different sentinels may use different servers, so a lease can have two holders",
              "run doctor again when no failover is in progress. If they still differ, fix the network between the "
              "sentinels, or correct the line \"sentinel monitor\" where it is wrong");
}

// Returns the first sentinel whose reply in the field `what` is not an error, or null if there is none.
const Sentinel* first_to_reply(const Probe& probe, Reply Sentinel::* what) {
  const auto replied = [&](const Sentinel& each) { return each.last_error.empty() && !(each.*what).is_error(); };
  const auto found = std::ranges::find_if(probe.sentinels, replied);
  return found == probe.sentinels.end() ? nullptr : &*found;
}

Verdict refused(std::string_view command) {
  Verdict verdict = unknown(fmt::format("no sentinel answers SENTINEL {}", command));
  verdict.fix = "grant the sentinels' user +sentinel|sentinels +sentinel|replicas +sentinel|ckquorum";
  return verdict;
}

Verdict count(Probe& probe) {
  const Sentinel* const sentinel = first_to_reply(probe, &Sentinel::others);
  if (sentinel == nullptr) return refused("SENTINELS");
  const std::size_t all = sentinel->others.elements + 1;
  const std::string found = counted(static_cast<std::int64_t>(all), "sentinel");
  if (all < 3) {
    return warn(found, "a majority of the sentinels must agree on a failover: if one fails, none is possible",
                "run three sentinels");
  }
  if (all % 2 == 1) return ok(found);
  return warn(
      found,
      fmt::format("a majority of {} is {}, so they tolerate no more failures than {}", all, all / 2 + 1, all - 1),
      fmt::format("run {} or {}", all - 1, all + 1));
}

Verdict majority(Probe& probe) {
  Names without;
  std::string reachable, missing;
  for (const Sentinel& sentinel : probe.sentinels) {
    if (!sentinel.last_error.empty()) continue;
    const std::string& text = sentinel.quorum.text;
    if (text.starts_with("OK ")) reachable = text.substr(3);
    if (!text.starts_with("NOQUORUM ")) continue;
    missing = text.substr(9);
    without.push_back(sentinel.at.display);
  }
  if (without.empty()) return reachable.empty() ? refused("CKQUORUM") : ok(reachable);
  const std::string fix =
      "start the missing sentinels, or fix the network between them; SENTINEL RESET at each, one after another, makes "
      "them forget those that are gone for good";
  if (!reachable.empty()) {
    return warn(fmt::format("not at {}: {}", listed(without), missing), "these sentinels cannot start a failover", fix);
  }
  return fail(missing, "if the primary fails, no replica takes its place, and no lease is granted until it is back",
              fix);
}

// Returns the server that an item of a sentinel's list describes. Items do not mention TLS, so the caller gives `kind`.
ServerConfig server_in(const Reply& item, ServerConfig::Kind kind) {
  auto fields = fields_of(item);
  ServerConfig server;
  server.kind = kind;
  server.host = fields["ip"];
  server.port = number_in<std::uint16_t>(fields["port"]).value_or(0);
  server.display = address_text(server);
  return server;
}

Verdict hosts(Probe& probe) {
  const Sentinel* const sentinel = first_to_reply(probe, &Sentinel::others);
  if (sentinel == nullptr) return refused("SENTINELS");
  std::vector<ServerConfig> all{sentinel->at};
  for (std::size_t i = 0; i < sentinel->others.elements; ++i) {
    all.push_back(server_in(sentinel->others.items[i], sentinel->at.kind));
  }
  const auto [host, colocated] = largest_host_group(all);
  if (colocated.size() == 1) return ok("every sentinel has its own address");
  std::string found = fmt::format("{} of {} are on {}", colocated.size(), all.size(), host);
  if (colocated.size() < all.size()) found += ": " + listed(colocated);
  const bool majority_remains = 2 * (all.size() - colocated.size()) > all.size();
  const char* const risk = majority_remains ? "if that host fails, several sentinels fail with it"
                                            : "if that host fails, no majority is left, and no failover is possible";
  return warn(found, risk, "run each sentinel on a separate host");
}

Verdict known_replicas(Probe& probe) {
  const Sentinel* const sentinel = first_to_reply(probe, &Sentinel::replicas);
  if (sentinel == nullptr) return refused("REPLICAS");
  Names unfit, stale;
  const std::size_t all = sentinel->replicas.elements;
  for (std::size_t i = 0; i < all; ++i) {
    auto fields = fields_of(sentinel->replicas.items[i]);
    const std::string& flags = fields["flags"];
    if (flags.contains("down") || flags.contains("disconnected")) {
      unfit.push_back(fields["name"] + " (down)");
      continue;
    }
    if (fields["slave-priority"] == "0") unfit.push_back(fields["name"] + " (replica-priority 0)");
    if (fields["master-link-status"] != "ok") stale.push_back(fields["name"]);
  }
  const char* const risk =
      unfit.size() == all ? "if the primary fails, nothing takes its place, and no lease is granted until it is back"
                          : "if the primary fails, fewer replicas can take its place";
  if (all == 0) return warn("none", risk, "start a replica of the primary; a sentinel sees it within ten seconds");
  std::string found = counted(static_cast<std::int64_t>(all), "replica");
  if (!unfit.empty()) found += "; cannot take over: " + listed(unfit);
  if (!stale.empty()) {
    return warn(found + "; not connected to the primary: " + listed(stale),
                "if the primary fails, the sentinels may promote a replica with stale data, so a lease can have two "
                "holders. They may also find none to promote, and then no lease is granted",
                "read the log of each such replica, and repair its connection. If the servers need a login, set "
                "masterauth on all of them, and also masteruser unless that is the default user");
  }
  if (unfit.empty()) return ok(found + ", connected");
  return warn(found, risk, "bring these replicas back, or give all servers the same replica-priority above 0");
}

}  // namespace

std::map<std::string, std::string> fields_of(const Reply& reply) {
  std::map<std::string, std::string> fields;
  for (std::size_t i = 0; i + 1 < reply.elements; i += 2) fields[reply.items[i].text] = reply.items[i + 1].text;
  return fields;
}

std::span<const Check> sentinel_checks() {
  static constexpr std::array<Check, 6> checks{{{"sentinel.servers", servers},
                                                {"sentinel.primary", primary},
                                                {"sentinel.count", count},
                                                {"sentinel.hosts", hosts},
                                                {"sentinel.majority", majority},
                                                {"sentinel.replicas", known_replicas}}};
  return checks;
}

}  // namespace redlease::cli::doctor
