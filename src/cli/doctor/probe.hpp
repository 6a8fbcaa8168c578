#pragma once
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

/// What the command line asks for.
struct DoctorOptions {
  Millis ttl{30'000};
  Millis op_timeout{0};               ///< 0: as the library has it for this ttl
  Millis limit{30'000};               ///< of the whole examination
  std::string scratch_key;            ///< empty: a random one
  bool scratch_is_free{false};        ///< nobody uses that name, since it is random
  std::vector<std::string> nodes;     ///< further servers, which are to be independent of the first
  std::vector<std::string> accepted;  ///< checks, or groups of them, whose warnings and unknowns do not count
  bool server_only{false};
  std::vector<std::string> given;   ///< all of it as words, for another command line
  bool in_quorum{false};            ///< the server is one of a quorum
  const Context* cluster{nullptr};  ///< the server is a node of this cluster, which has the scratch key's slot
};

/// A name that nobody uses.
std::string random_scratch_key();

/// One reading of the server's clock.
struct TimeSample {
  Deadline before, after;
  std::int64_t server;  ///< microseconds since its epoch
  std::int64_t here;    ///< the same of this host's wall clock, halfway between before and after
  LeaseClock::duration round_trip() const { return after - before; }
};

using Words = std::vector<std::string>;

/// What came of one command.
struct QueryResult {
  std::optional<Reply> reply;  ///< an error reply too; nothing if none came
  bool hung_up{false};         ///< the connection was closed instead, as proxies do that do not know the command
};

/// The replies of one server, asked for once. What could not be learnt is nothing, and last_error() says why.
class Probe {
 public:
  /// Throws Failure with the library's error if there is no server.
  Probe(const Context&, DoctorOptions, std::stop_token);
  ~Probe();
  Probe(const Probe&) = delete;
  Probe& operator=(const Probe&) = delete;

  const Context& context() const { return context_; }
  const DoctorOptions& options() const { return options_; }
  const ServerConfig& endpoint() const { return endpoint_; }
  /// A client as programs use it: of the whole cluster, if the server is one of its nodes.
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
  /// The time limit of a call that may take several round trips: eight round trips, but at least 2 s and at most 10 s.
  Millis call_timeout() const;
  /// What is left of the time for the whole examination; 0 when it is over.
  Millis left() const;
  /// The whole name on the server, prefix included.
  std::string scratch_key() const { return context_.prefix() + options_.scratch_key; }

  /// The reply, an error reply too; nothing if none came.
  std::optional<Reply> ask(Words);
  /// The same for a command after which the connection is of no use.
  QueryResult ask_and_close(Words);
  /// One answer for each command, in one round trip. The commands must bear being repeated: after a hang-up they are
  /// sent again, one by one, to find the one that it answered.
  std::vector<QueryResult> ask_all(const std::vector<Words>&);
  /// The reply if it is of that kind; else last_error() names what came instead.
  std::optional<Reply> ask_for(Reply::Kind, Words);

  /// A field of INFO.
  std::optional<std::string> info(const std::string& field);
  std::optional<std::int64_t> number(const std::string& field);
  const std::map<std::string, std::string>& info() { return learn_info(), info_; }
  /// The same, or the setting.
  std::optional<std::string> fact(const std::string& field, const std::string& setting);
  /// A setting, by CONFIG GET.
  std::optional<std::string> config(const std::string& name);
  /// Whether config() has found the server to hide its settings. Managed services do that, but so does any server for
  /// a user with few permissions, and doctor cannot tell the two apart.
  bool may_be_managed() const { return asked_config_ && !config_.contains("appendonly"); }
  /// Returns `own`, which is advice for whoever runs the server. If the server may be managed, it is preceded by
  /// `managed`, which says what the customer of a service can do instead.
  std::string advise(std::string_view own, std::string_view managed);
  /// Advice to change settings, each given as "name value". It names CONFIG SET only if CONFIG GET reports the first
  /// setting: managed services remove or deny that command, and have their own place for settings.
  std::string advise_settings(const Names& settings);
  /// The same for settings that managed services do not let their customers change. `managed` is as for advise().
  std::string advise_settings(const Names& settings, std::string_view managed);
  /// Whether the server stops syncing its append-only file while a child process saves.
  bool pauses_sync() { return config("no-appendfsync-on-rewrite") == "yes"; }

  std::optional<TimeSample> time();
  /// The one of the shortest round trip; of fewer where they take long.
  std::optional<TimeSample> best_time(int of);
  /// Taken when the examination began.
  const std::optional<TimeSample>& first_time() const { return first_time_; }

  const std::string& last_error() const { return last_error_.why; }
  void set_last_error(std::string why) { last_error_ = {std::move(why), {}, {}}; }
  /// An `unknown` verdict with last_error() as the reason, and the missing ACL rule if that is the cause. `before` is
  /// put in front of the reason.
  Verdict unknown(const std::string& before = {}) const;
  /// Of the ACL, for all that ask_for() was refused.
  const std::set<std::string>& missing_rules() const { return missing_rules_; }
  /// How many commands were refused by ACL: so much stands in the server's ACL LOG now.
  std::size_t refusals() const { return refusals_; }

  // The scratch key and its helpers (scratch.cpp).

  /// Behind every try to take the scratch lease: its helpers expire in a minute, should this process be killed.
  void expire_scratch();
  bool wrote_scratch() const { return wrote_scratch_; }
  /// True when nothing is left of it. Goes on after a stop and when the time is over.
  bool remove_scratch();
  /// For how long what is left of it still stands at most.
  Millis scratch_remaining() const { return scratch_remaining_; }

  // What one check leaves to the next.
  std::string_view wrong_server;  ///< id of the check that found this server unfit for leases; empty: none did
  bool keys_refused{false};       ///< whatever is asked of them
  bool scripts_silent{false};     ///< no reply comes to any
  bool may_lease{false};          ///< no rule without which there are no leases is known to be missing
  bool may_queue{false};
  bool leased{false};                          ///< the scratch lease was had
  std::vector<LeaseClock::duration> renewals;  ///< how long each took
  std::vector<Sentinel> sentinels;             ///< those of the URL
  /// The strings under the prefix, as far as the bounds of a search go.
  struct Keys {
    std::vector<std::string> names;  ///< sorted
    bool complete{};
  };
  std::optional<Keys> keys;

 private:
  struct QueryError {
    std::string why;
    std::string rule;  // of the ACL, if that is missing
    bool hung_up{false};
  };

  void insist_on_free_scratch();
  Words scratch_names() const;
  std::optional<Reply> on_scratch(const std::string& script);
  bool connect();
  Cancellation cancellation() const;
  void learn_info();
  void count(const Reply&);

  const Context& context_;
  DoctorOptions options_;
  const ServerConfig endpoint_;
  ServerConfig server_;
  std::stop_token stop_;
  Deadline end_;
  BlockingConnection connection_;
  int silences_{0};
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

/// "field:value" lines, as INFO has them.
std::map<std::string, std::string> info_fields(std::string_view);
std::optional<std::int64_t> to_integer(const std::optional<std::string>&);

}  // namespace redlease::cli::doctor
