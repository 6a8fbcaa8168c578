#include "cli/leases/lease_scan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <span>
#include <thread>
#include <unordered_set>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/glob.hpp"
#include "cli/base/output.hpp"
#include "cli/base/text.hpp"
#include "cli/leases/servers.hpp"
#include "redlease/detail/backend/blocking.hpp"
#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/replies.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/lease/inspect.hpp"
#include "redlease/detail/plan/batch_size.hpp"
#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::cli {
using namespace detail;
namespace {

using namespace std::chrono_literals;

constexpr auto reply_limit = 5'000ms;  // the timeout for one page of a scan
constexpr int max_keys = 500, min_keys = 4;

Failure refused(const Reply& reply, const Context& context, std::string_view command) {
  const std::string_view word = reply.first_word();
  const std::string said = fmt::format("scanning for leases at {}: the server answered {} with {}", context.server(),
                                       command, reply.is_error() ? printable(reply.text) : "an unexpected reply");
  if (word == "NOPERM" || word == "NOAUTH") {
    const std::string what_to_do = fmt::format(
        "The user needs +scan, and with --all also +pttl (ACL SETUSER {} +scan +pttl); a name "
        "without wildcards needs no SCAN",
        context.user());
    return {Exit::denied, "denied", with_sentence(said, what_to_do)};
  }
  if (!reply.is_error()) return failure({Errc::bad_reply, said});
  if (word == "ERR") return failure({Errc::unsupported, said});
  return failure({classify(reply.text).code, said});
}

// One pass of SCAN over the server's keys.
class Pass {
 public:
  Pass(const Context& context, const std::string& match, std::stop_token stop)
      : context_(context), match_(match), stop_(std::move(stop)), connection_(server_config(context)) {}

  // Replaces `keys` with the next page of the scan. Returns false if that page is the last.
  bool page(std::vector<std::string>& keys) {
    const auto encode = [this](Encoder& out) { encode_scan(out); };
    const Reply reply = next_page_ ? *std::exchange(next_page_, std::nullopt) : std::move(call(encode).front());
    if (reply.kind != Reply::Kind::array || reply.elements != 2 || reply.items[1].kind != Reply::Kind::array) {
      throw refused(reply, context_, "SCAN");
    }
    cursor_ = reply.items[0].text;
    keys.clear();
    for (std::size_t i = 0; i < reply.items[1].elements; ++i) keys.push_back(reply.items[1].items[i].text);
    return cursor_ != "0";
  }

  // Removes from the list those keys that never expire or no longer exist.
  void keep_expiring(std::vector<std::string>& keys) {
    if (keys.empty()) return;
    const auto encode = [&](Encoder& out) {
      for (const std::string& key : keys) out.command({"PTTL", key});
    };
    const std::vector<Reply> replies = call(encode);
    std::size_t kept = 0;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (replies[i].is_error()) throw refused(replies[i], context_, "PTTL");
      if (replies[i].integer >= 0) std::swap(keys[kept++], keys[i]);
    }
    keys.resize(kept);
  }

  // Inspects the names of a page. If a name gets an error reply, such as a cluster's redirection, its Look::info is
  // left empty.
  std::vector<Look> inspect(std::span<const std::string> names) {
    std::vector<Look> looks;
    while (!names.empty()) {
      const std::size_t count = std::min(batch_size_.get(), names.size());
      inspect_batch(names.first(count), /*is_last=*/count == names.size(), looks);
      names = names.subspan(count);
    }
    return looks;
  }

 private:
  // The last batch of a page requests the next page in the same round trip.
  void inspect_batch(std::span<const std::string> names, bool is_last, std::vector<Look>& looks) {
    const bool more = is_last && cursor_ != "0";
    const auto encode = [&](Encoder& out) {
      for (const std::string& name : names) {
        // A page's first request uses EVAL, which caches the script for the others.
        out.by_text = looks.empty() && out.replies == 0;
        encode_inspect(out, context_.prefix() + name);
      }
      if (more) encode_scan(out);
    };
    const Deadline begun = LeaseClock::now();
    std::vector<Reply> replies = call(encode);
    batch_size_.on_round(names.size(), LeaseClock::now() - begun);
    if (more) next_page_ = std::move(replies.back());
    for (std::size_t i = 0; i < names.size(); ++i) {
      Response response{.delivery = Delivery::replied, .reply = std::move(replies[i])};
      auto info = decode_inspect(response);
      looks.push_back({names[i], LeaseClock::now(), {}});
      if (info.has_value()) looks.back().info = std::move(info).value();
    }
  }

  void encode_scan(Encoder& out) const {
    out.command({"SCAN", cursor_, "MATCH", match_, "COUNT", std::to_string(count_)});
  }

  Cancellation cancellation() const { return {deadline_in(context_.timeout(reply_limit)), stop_}; }

  // Sends the commands and returns their replies. If long key names make a reply too large, it retries with fewer keys
  // per page.
  std::vector<Reply> call(FunctionRef<void(Encoder&)> encode) {
    for (;; count_ = std::max(min_keys, count_ / 4)) {
      if (const auto opened = connection_.open(cancellation()); !opened.has_value()) throw failure(opened.error());
      auto replies = connection_.call(encode, cancellation());
      if (replies.has_value()) return std::move(replies).value();
      if (replies.error().code != Errc::bad_reply || count_ <= min_keys) throw failure(replies.error());
    }
  }

  const Context& context_;
  const std::string& match_;
  const std::stop_token stop_;
  BlockingConnection connection_;
  std::string cursor_{"0"};
  int count_{max_keys};
  BatchSize batch_size_;
  std::optional<Reply> next_page_;
};

// If `key` is one of the helper keys that redlease stores beside a lease, and has this suffix, returns the name K of
// its lease. The part before the suffix is either "K:" or "K:{K}", so both lengths of K are tried.
std::optional<std::string> lease_of(std::string_view key, std::string_view suffix) {
  if (!key.ends_with(suffix)) return std::nullopt;
  const std::string_view body = key.substr(0, key.size() - suffix.size());
  if (body.size() < 4) return std::nullopt;
  for (const std::size_t size : {body.size() - 1, (body.size() - 3) / 2}) {
    const std::string_view name = body.substr(0, size);
    if (!name.empty() && helper_name(name, suffix) == key) return std::string(name);
  }
  return std::nullopt;
}

using Page = std::function<void(std::vector<Look>)>;

// Returns whether the scan has reached its last page.
bool scan_server(const Context& context, const std::string& pattern, KeyFilter wanted, const std::stop_token& stop,
                 Deadline end, const Page& page) {
  const std::string& prefix = context.prefix();
  std::string match = glob_escaped(prefix + glob_head(pattern)) + "*";
  // Ask only for the helper keys that redlease stores beside a lease, so that the server does not send all keys of the
  // application. The user's pattern is about the names of leases, so fits() applies it afterwards. Queue keys are
  // included because a lease without a fence has no meta key (which records the holder and the fence), but can still be
  // found by its waiters.
  if (wanted == KeyFilter::ours) match += "lease:[mq]*";            // matches meta and queue keys
  if (wanted == KeyFilter::ours_and_jobs) match += "lease:[mqo]*";  // also matches the "once" keys of jobs
  const auto fits = [&](std::string_view key) {
    return key.size() > prefix.size() && key.size() <= LeaseKey::max_size && key.starts_with(prefix) &&
           !is_helper_name(key) && glob_matches(pattern, key.substr(prefix.size()));
  };
  Pass pass(context, match, stop);
  std::vector<std::string> keys, others, names, jobs;
  while (!stop.stop_requested() && LeaseClock::now() < end) {
    const bool more = pass.page(keys);
    others.clear();
    names.clear();
    jobs.clear();
    const auto add = [&](const std::string& key) { names.push_back(key.substr(prefix.size())); };
    for (std::string& key : keys) {
      if (const auto lease = lease_of_helper(key)) {
        if (!fits(*lease)) continue;
        add(*lease);
        if (key.ends_with(once_suffix)) jobs.push_back(names.back());
      } else if (wanted == KeyFilter::all && fits(key)) {
        others.push_back(std::move(key));
      }
    }
    pass.keep_expiring(others);
    for (const std::string& key : others) add(key);
    std::ranges::sort(names);
    names.erase(std::ranges::unique(names).begin(), names.end());
    std::ranges::sort(names, {}, std::hash<std::string>());  // BatchSize needs them mixed.
    std::vector<Look> looks = pass.inspect(names);
    for (Look& look : looks) look.is_job = std::ranges::find(jobs, look.key) != jobs.end();
    page(std::move(looks));
    if (!more) return true;
  }
  return false;
}

}  // namespace

std::optional<std::string> lease_of_helper(std::string_view key) {
  for (const std::string_view suffix : {meta_suffix, queue_suffix, seen_suffix, once_suffix}) {
    if (auto name = lease_of(key, suffix)) return name;
  }
  return std::nullopt;
}

bool scan_leases(const Context& context, Client& client, const std::string& pattern, KeyFilter wanted,
                 const std::stop_token& stop, Deadline end, const Page& found) {
  // The names that the Client has inspected, so that none is inspected twice. A name is added only after its inspection
  // has succeeded. If the inspection fails during one server's scan, another server's scan must try it again.
  std::unordered_set<std::string> answered;
  const Page page = [&](std::vector<Look> looks) {
    std::vector<Look> known;
    std::vector<std::string> to_ask;
    for (Look& look : looks) {
      // On a cluster, a lease and the keys stored beside it must share a slot. A name for which that is impossible
      // cannot be a lease there. So its key belongs to another program, and inspecting it would fail.
      if (context.on_cluster() && !fits_one_slot(context.prefix() + look.key)) continue;
      // If the scan has found a once-per-period job but could not inspect its lease, look_at() below does the
      // inspection. But look_at() never sets is_job, so report the job separately here.
      if (look.is_job && !look.info) known.push_back(look);
      const bool is_idle = look.info && !look.info->held && look.info->waiters == 0;
      if (is_idle && !look.is_job && wanted != KeyFilter::all) continue;
      if (look.info && !context.on_quorum()) {
        known.push_back(std::move(look));
      } else if (!answered.contains(look.key)) {
        // Leave this name to the Client, which follows redirections, asks the whole quorum and explains errors.
        to_ask.push_back(std::move(look.key));
      }
    }
    found(std::move(known));
    found(look_at(client, to_ask, stop));
    answered.insert(to_ask.begin(), to_ask.end());
  };
  const auto servers = all_servers(context);
  if (servers.size() == 1) return scan_server(*servers.front(), pattern, wanted, stop, end, page);
  // In a quorum, a lease is on a majority of the servers, so any majority finds it. We do not wait for the slowest
  // servers. In a cluster, each lease is on one node, so all must answer.
  std::size_t missing = context.on_cluster() ? servers.size() : servers.size() / 2 + 1;
  std::stop_source enough;
  const std::stop_callback stopped(stop, [&] { enough.request_stop(); });
  Mutex mutex;
  std::optional<Failure> first_failure;
  const auto scan = [&](const Context& server) {
    try {
      const bool is_complete =
          scan_server(server, pattern, wanted, enough.get_token(), end, [&](std::vector<Look> looks) {
            const MutexLock lock(mutex);
            if (!enough.stop_requested()) page(std::move(looks));
          });
      const MutexLock lock(mutex);
      if (!is_complete || enough.stop_requested()) return;
      --missing;
      if (missing == 0) enough.request_stop();
    } catch (const Failure& failure) {
      const MutexLock lock(mutex);
      if (!first_failure) first_failure = failure;
    }
  };
  std::vector<std::jthread> scans;
  for (const auto& server : servers) scans.emplace_back(scan, std::cref(*server));
  scans.clear();  // joins the threads
  if (missing > 0 && first_failure) throw *std::move(first_failure);
  return missing == 0;
}

std::vector<Look> look_at(Client& client, const std::vector<std::string>& names, const std::stop_token& stop) {
  auto found = inspect_all(client, names, stop);
  if (stop.stop_requested()) return {};
  if (!found.has_value()) throw failure(found.error());
  std::vector<Look> looks;
  for (TimedInspection& each : found.value()) {
    const LeaseClock::duration margin = (each.answered - each.asked) / 2;
    looks.push_back({names[looks.size()], each.asked + margin, std::move(each.info), margin});
  }
  return looks;
}

std::map<std::string, RunRecord> last_runs(const Client& client, const std::vector<std::string>& names,
                                           const std::stop_token& stop) {
  const auto runs = last_run_of_all(client, names, stop);
  if (!runs.has_value()) throw failure(runs.error());
  std::map<std::string, RunRecord> jobs;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const Result<std::optional<RunRecord>>& run = runs.value()[i];
    if (!run.has_value()) {
      print_error(printable(user_message(run.error())));
    } else if (run.value()) {
      jobs.emplace(names[i], *run.value());
    }
  }
  return jobs;
}

}  // namespace redlease::cli
