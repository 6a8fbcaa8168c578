#pragma once
// The Context holds the options that all commands share, such as the server's URL and the password. main() creates it,
// and each command uses it to create a Client.
//
// The first call that needs the password or the TLS files reads them, and must be made on the main thread. After that,
// any thread may call the const functions.
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/base/inherited.hpp"
#include "cli/input/server_url.hpp"
#include "cli/input/settings.hpp"
#include "redlease/client.hpp"
#include "redlease/endpoint.hpp"

namespace redlease::cli {

/// The options common to all commands, and the way to the server that they name.
class Context {
 public:
  /// Registers the common options with CLI11, which stores their values in this object while it parses.
  Context(CLI::App&, const Inherited&);
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  /// Applies the rules that depend on where an option's value has come from. Call it after parsing. Throws Failure.
  void complete(const CLI::App&);

  /// Adds to the message about a refused login which variables complete() has withheld from this server, and why.
  std::string with_withheld_passwords(const std::string& message) const;

  /// Runs the chosen command and returns its exit code. It is set during parsing, and main() calls it.
  std::function<int()> action;
  /// The program that `run` is to start, and its arguments: the words after "--", unchanged.
  std::vector<std::string> command;
  const Inherited& inherited;

  /// Creates a Client for the server, with the common options applied on top of `base`. Throws Failure with Exit::usage
  /// if they are invalid.
  Client client(ClientOptions base = {}) const;
  /// Returns the URL that client() connects to. It may contain passwords, so never print it.
  const std::string& url_with_login() const;
  /// Returns the options that client() uses: `base` with the common options applied.
  ClientOptions client_options(ClientOptions base = {}) const;
  /// Whether the URL names a quorum, in which a majority of several servers grants each lease.
  bool on_quorum() const { return names_quorum(settings_.url); }
  /// Whether the URL names a Redis Cluster.
  bool on_cluster() const { return settings_.url.contains("+cluster://"); }
  /// A context for each server of a quorum, as if its URL alone had been given. Any other URL counts as one server.
  std::vector<std::unique_ptr<const Context>> members() const;
  /// A context for one node of the cluster, as if its URL alone had been given.
  std::unique_ptr<const Context> node(const Endpoint&) const;
  /// Throws Failure with Exit::usage if the URL is `memory:`. Commands call this if they deal with the leases of other
  /// processes, or with leases that must outlive this one.
  void require_server() const;
  /// Whether the URL is `memory:` or `memory:name`, whose leases exist only inside this process.
  bool in_memory() const { return settings_.url.starts_with("memory:"); }
  /// Returns the environment variables that let the user's command reach the same server and keys if it calls the tool
  /// itself. A password from --url is left out, so that it does not spread to other processes.
  std::map<std::string, std::string> environment() const;
  /// The URL for messages, without users and passwords.
  std::string server() const;
  /// The URL's user, as named in the server's ACL.
  std::string user() const;
  std::optional<Millis> op_timeout() const { return settings_.op_timeout; }
  /// Returns the timeout to use for a request: `usual`, or the value of --op-timeout if that is longer.
  Millis timeout(Millis usual) const { return settings_.op_timeout > usual ? *settings_.op_timeout : usual; }
  const std::string& prefix() const { return settings_.prefix; }
  Millis quarantine() const { return settings_.quarantine; }
  Millis fence_retention() const { return settings_.fence_retention; }

  const Printer& printer() const { return settings_.printer; }
  bool json() const { return printer().json; }
  bool quiet() const { return printer().quiet; }

  const Settings& settings() const { return settings_; }
  /// Returns REDLEASE_URL if that is the URL in use, or if --url differs from it only by lacking the passwords.
  std::optional<std::string> url_from_environment() const;

 private:
  // The settings for connecting, after the password and the TLS files have been read.
  struct Access {
    // The URL includes the password, unless `rereads_password` is set.
    std::string url;
    // In these TLS options, the path of each pipe has been replaced by that of a copy in memory.
    TlsOptions tls;
    // Whether the library reads the password from its file when it needs it, so that the password can be rotated.
    bool rereads_password{false};
  };
  Context(const Context& whole, std::string url, Access);
  // The first call reads the password and TLS files and caches the result, because a pipe can be read only once. The
  // cache has no lock, so make that call on the main thread.
  const Access& access() const;
  std::string url_with_password() const;
  std::string url_for_password_file() const;
  std::string checked_server(const std::string& url) const;

  Settings settings_;
  std::vector<std::string_view> withheld_;  // the names of variables
  mutable std::optional<Access> access_;
};

}  // namespace redlease::cli
