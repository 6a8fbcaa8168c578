#pragma once
// A Probe is doctor's connection to one server, through which the checks ask their questions. It is not thread-safe. A
// single server is examined on the main thread. In a quorum or a cluster, each server has its own Probe and thread.
//
// To try out leases, doctor acquires one with an unused name, which is called the scratch key.
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/doctor/finding.hpp"
#include "cli/doctor/sentinels.hpp"
#include "cli/input/context.hpp"
#include "cli/leases/servers.hpp"
#include "redlease/clock.hpp"
#include "redlease/detail/backend/blocking.hpp"

namespace redlease::cli::doctor {
using namespace detail;

/// The options from doctor's command line, and the place of the examined server in its deployment.
struct DoctorOptions {
  Millis ttl{30'000};
  Millis op_timeout{0};               ///< 0 selects the library's default for this ttl
  Millis limit{30'000};               ///< the timeout for all checks together
  std::string scratch_key;            ///< the name of the test lease; if it is empty, Probe picks a random one
  bool scratch_is_free{false};        ///< whether that name is random, and so need not be checked for being in use
  std::vector<std::string> nodes;     ///< the URLs from --node: servers that must be independent of this one
  std::vector<std::string> accepted;  ///< the checks or groups from --accept, whose warnings are ignored
  bool server_only{false};
  std::vector<std::string> given;   ///< the user's arguments, for suggesting a similar command line
  bool in_quorum{false};            ///< whether the server belongs to a quorum
  const Context* cluster{nullptr};  ///< the cluster that the server belongs to, or null
};

/// Returns a random name for doctor's test lease.
std::string random_scratch_key();

/// One reading of the server's clock.
struct TimeSample {
  Deadline before, after;
  std::int64_t server;  ///< the server's time, in microseconds since the Unix epoch
  std::int64_t here;    ///< this host's wall clock in the same unit, halfway between `before` and `after`
  LeaseClock::duration round_trip() const { return after - before; }
};

using Words = std::vector<std::string>;

/// The outcome of sending one command to the server.
struct QueryResult {
  std::optional<Reply> reply;  ///< the reply, which may be an error, or nothing if none came
  bool hung_up{false};         ///< whether the connection was closed, as some proxies do on unknown commands
};

/// Sends commands to one server, and caches its INFO and settings. A function that cannot get its answer returns an
/// empty optional, and last_error() then says why.
class Probe {
 public:
  /// Connects to the server. Throws Failure if it cannot be reached, or if the name chosen for the test lease is in
  /// use.
  Probe(const Context&, DoctorOptions, std::stop_token);
  ~Probe();
  Probe(const Probe&) = delete;
  Probe& operator=(const Probe&) = delete;

  const Context& context() const { return context_; }
  const DoctorOptions& options() const { return options_; }
  const ServerConfig& endpoint() const { return endpoint_; }
  /// Returns an ordinary Client for the server, or for the whole cluster if the server is one of its nodes.
  Client client(ClientOptions options = {}) const {
    const Context& where = options_.cluster != nullptr ? *options_.cluster : context_;
    options = where.client_options(std::move(options));
    options.call_timeout = call_timeout();
    return Client(where.url_with_login(), options);
  }
  /// The server that was reached. With sentinels, it is the primary that they name.
  const ServerConfig& server() const { return server_; }
  Millis op_timeout() const;
  std::stop_token stop() const { return stop_; }
  /// The timeout for a call that may take several round trips. It is eight round trips, kept between 2 s and 10 s, or
  /// --op-timeout if that is longer.
  Millis call_timeout() const;
  /// Returns the time that is left of --limit, or 0 if it has run out.
  Millis left() const;
  /// Returns the test lease's key as the server sees it, with the prefix.
  std::string scratch_key() const { return context_.prefix() + options_.scratch_key; }

  /// Sends one command. Returns its reply, which may be an error, or nothing if no reply came.
  std::optional<Reply> ask(Words);
  /// Sends one command and then closes the connection. This is for SUBSCRIBE, which makes the connection useless for
  /// other checks.
  QueryResult ask_and_close(Words);
  /// Sends the commands in one pipeline, and returns a result for each. They must be safe to repeat: if the server
  /// closes the connection, they are sent again one by one, to find the command that caused it.
  std::vector<QueryResult> ask_all(const std::vector<Words>&);
  /// Sends one command, and returns its reply if that is of the given kind. Otherwise last_error() says what happened.
  std::optional<Reply> ask_for(Reply::Kind, Words);

  /// Returns one field of the server's INFO.
  std::optional<std::string> info(const std::string& field);
  /// Returns one field of INFO as an integer.
  std::optional<std::int64_t> number(const std::string& field);
  /// Returns all fields of INFO. The map is empty if the server does not answer that command.
  const std::map<std::string, std::string>& info() {
    fetch_info();
    return info_;
  }
  /// Returns a field of INFO. If INFO does not have it, this returns the equivalent setting from CONFIG GET.
  std::optional<std::string> fact(const std::string& field, const std::string& setting);
  /// Returns a setting from CONFIG GET. Its name must be in the list of settings in facts.cpp.
  std::optional<std::string> config(const std::string& name);
  /// Whether config() has found the server to hide its settings. Managed services do that, but so does any server for
  /// a user with few permissions, and doctor cannot tell the two apart.
  bool may_be_managed() const { return asked_config_ && !config_.contains("appendonly"); }
  /// Returns `own`, which is advice for whoever runs the server. If the server may be managed, it is preceded by
  /// `managed`, which says what the customer of a service can do instead.
  std::string advise(std::string_view own, std::string_view managed);
  /// Advice to change settings, each given as "name value". The advice suggests CONFIG SET only if CONFIG GET reports
  /// the first setting. Otherwise the server may belong to a managed service. Such services remove or deny CONFIG, and
  /// have their own place for settings. Nor does it suggest CONFIG SET for io-threads, which takes a restart.
  std::string advise_settings(const Names& settings);
  /// Advice to change settings that managed services do not let their customers change. If the server may be managed,
  /// the advice begins with `managed`, which says what a customer can do instead.
  std::string advise_settings(const Names& settings, std::string_view managed);
  /// Advice on how to get the ACL rules, such as "+info", that doctor needs for its own checks.
  std::string advise_rules(const std::set<std::string>& rules) const;
  /// Returns the settings that must change before the server is durable, which means that it has each write on disk
  /// before it replies. Each is given as "name value", so a durable server has none. Returns nothing if the server
  /// hides a setting and all the others are right.
  std::optional<Names> missing_for_durability();

  std::optional<TimeSample> time();
  /// Reads the server's clock up to `samples` times, and returns the reading with the shortest round trip, which is the
  /// most accurate. It starts no further reading after 200 ms.
  std::optional<TimeSample> best_time(int samples);
  /// Returns the reading of the server's clock that the constructor took.
  const std::optional<TimeSample>& first_time() const { return first_time_; }

  const std::string& last_error() const { return last_error_.why; }
  void set_last_error(std::string why) { last_error_ = {std::move(why), {}}; }
  /// Whether the cause of last_error() is a reply that could not be read, as one that is too large.
  bool had_bad_reply() const { return last_error_.is_bad_reply; }
  /// An `unknown` verdict with last_error() as the reason, and the missing ACL rule if that is the cause. `before` is
  /// put in front of the reason.
  Verdict unknown(const std::string& before = {}) const;
  /// Returns the ACL rules that would allow the commands which ask_for() was denied.
  const std::set<std::string>& missing_rules() const { return missing_rules_; }
  /// Returns how many commands the server's ACL has denied. The report mentions them, since they show up in ACL LOG.
  std::size_t refusals() const { return refusals_; }

  // The following functions are defined in scratch.cpp. They clean up the key of doctor's test lease (the scratch key),
  // and the helper keys that the scripts store beside that key.

  /// Returns the key that doctor writes under its test lease. It is in the same slot, and counts as a helper key.
  std::string scratch_data_key() const;
  /// Makes the helper keys expire in a minute, in case doctor is killed before it removes them. Call it after every
  /// attempt to acquire the test lease.
  void expire_scratch();
  bool wrote_scratch() const { return wrote_scratch_; }
  /// Deletes the scratch key and its helper keys, and returns true if none remains. It does so even after a stop was
  /// requested or --limit has run out.
  bool remove_scratch();
  /// After remove_scratch() has failed, returns the time until the remaining keys expire, or 0 if that is unknown.
  Millis scratch_remaining() const { return scratch_remaining_; }

  // Checks store results in these fields for the checks that run after them.

  /// If a check finds that the server is of a kind that cannot grant leases, such as a replica, the check's id is
  /// stored here. The remaining checks of the server are then skipped.
  std::string_view wrong_server;
  bool keys_refused{false};                    ///< whether the ACL denies all access to the test lease's keys
  bool scripts_silent{false};                  ///< whether scripts get no usable reply
  bool may_lease{false};                       ///< whether the check acl.lease found that leases are permitted
  bool may_queue{false};                       ///< whether the check acl.queue found that waiting is permitted
  bool leased{false};                          ///< whether the test lease was acquired
  std::vector<LeaseClock::duration> renewals;  ///< how long each renewal of the test lease took
  std::vector<Sentinel> sentinels;             ///< what the sentinels in the URL have replied
  /// The string keys under the prefix. The list is incomplete if the scan reached its limit on keys or time.
  struct Keys {
    std::vector<std::string> names;  ///< sorted
    bool complete{};
  };
  std::optional<Keys> keys;

 private:
  struct QueryError {
    std::string why;
    std::string rule;  // the missing ACL rule, if the command was denied
    bool hung_up{false};
    bool is_bad_reply{false};
  };

  void require_unused_scratch();
  Words scratch_names() const;
  std::optional<Reply> eval_on_scratch(const std::string& script);
  bool connect();
  Cancellation cancellation() const;
  void fetch_info();
  void count(const Reply&);

  const Context& context_;
  DoctorOptions options_;
  const ServerConfig endpoint_;
  ServerConfig server_;
  std::stop_token stop_;
  Deadline end_;
  BlockingConnection connection_;
  int failures_in_a_row_{0};
  bool asked_info_{false}, asked_config_{false};
  std::map<std::string, std::string> info_, config_;
  std::optional<TimeSample> first_time_;
  std::optional<QueryError> no_info_, no_config_;
  QueryError last_error_;
  std::set<std::string> missing_rules_;
  std::size_t refusals_{0};
  bool wrote_scratch_{false};
  Millis scratch_remaining_{0};
};

/// Parses the "field:value" lines of a reply to INFO or CLUSTER INFO.
std::map<std::string, std::string> info_fields(std::string_view);
std::optional<std::int64_t> to_integer(const std::optional<std::string>&);

}  // namespace redlease::cli::doctor
