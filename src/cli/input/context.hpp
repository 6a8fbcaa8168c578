#pragma once
// The Context holds the options that all commands share, such as the server's URL and the password. main() creates it,
// and each command uses it to create a Client and to print results.
//
// The first call that needs the password or the TLS files reads them, and must be made on the main thread. After that,
// any thread may call the const functions.
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/base/inherited.hpp"
#include "cli/input/server_url.hpp"
#include "redlease/client.hpp"
#include "redlease/endpoint.hpp"

namespace CLI {
class App;
}

namespace redlease::cli {

using Json = nlohmann::ordered_json;

/// The options common to all commands, and the functions that print their output.
class Context {
 public:
  /// Registers the common options with CLI11, which stores their values in this object while it parses.
  Context(CLI::App&, const Inherited&);
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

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
  bool on_quorum() const { return names_quorum(url_); }
  /// Whether the URL names a Redis Cluster.
  bool on_cluster() const { return url_.find("+cluster://") != url_.npos; }
  /// A context for each server of a quorum, as if its URL alone had been given. Any other URL counts as one server.
  std::vector<std::unique_ptr<const Context>> members() const;
  /// A context for one node of the cluster, as if its URL alone had been given.
  std::unique_ptr<const Context> node(const Endpoint&) const;
  /// Throws Failure with Exit::usage if the URL is `memory:`. Commands call this if they deal with the leases of other
  /// processes, or with leases that must outlive this one.
  void require_server() const;
  /// Whether the URL is `memory:` or `memory:name`, whose leases exist only inside this process.
  bool in_memory() const { return url_.starts_with("memory:"); }
  /// Returns the environment variables that let the user's command reach the same server and keys if it calls the tool
  /// itself. A password from --url is left out, so that it does not spread to other processes.
  std::map<std::string, std::string> environment() const;
  /// The URL for messages, without users and passwords.
  std::string server() const;
  /// The URL's user, as named in the server's ACL.
  std::string user() const;
  /// Whether the server is known to accept the URL's login. Until then, its user may be a misplaced password.
  enum class Login : std::uint8_t { confirmed, unconfirmed };
  /// Returns a shell command to suggest to the user, which runs this tool with the arguments `words` and the current
  /// connection options. The command contains no password, and prompts for one unless the environment or a file
  /// provides it. A `key` is put last, after "--" if it looks like an option. Throws Failure if the URL is invalid.
  std::string command_line(const std::vector<std::string>& words, const std::string& key = {},
                           Login = Login::confirmed) const;
  /// Returns the command_line() that breaks a lease. Pass the holder's fence if it has one, because the lease may have
  /// gone to a healthy successor by the time that somebody runs the command.
  std::string break_line(const std::string& key, std::optional<FencingToken>, Login = Login::confirmed) const;
  /// Returns a redis-cli command that connects to the given server, to suggest to the user.
  std::string server_shell(const Endpoint&) const;
  std::optional<Millis> op_timeout() const { return op_timeout_; }
  /// Returns the timeout to use for a request: `usual`, or the value of --op-timeout if that is longer.
  Millis timeout(Millis usual) const { return op_timeout_ > usual ? *op_timeout_ : usual; }
  const std::string& prefix() const { return prefix_; }
  Millis quarantine() const { return quarantine_; }
  Millis fence_retention() const { return fence_retention_; }

  bool json() const { return json_; }
  bool quiet() const { return quiet_; }
  /// Prints one JSON document and a line end on stdout. Replaces bytes that are not UTF-8.
  static void print_json(const Json&, int indent = 2);
  static constexpr int one_line = -1;  ///< the `indent` with which print_json() prints a single line
  /// With --json, prints the error of a failed command.
  void print_json_error(const std::string& code, const std::string& message) const;
  /// Prints a line on stderr, unless --quiet is given. Adds the line end.
  void remark(std::string_view) const;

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
  std::optional<std::string> url_from_environment() const;
  std::string checked_server(const std::string& url) const;

  std::string url_{"redis://127.0.0.1:6379"};
  std::string password_file_;
  std::string prefix_;
  std::optional<Millis> op_timeout_;
  TlsOptions tls_;
  bool tls_any_name_{false};  // --tls-any-name, the opposite of TlsOptions::verify_name
  mutable std::optional<Access> access_;
  bool json_{false}, quiet_{false};
  Millis quarantine_{ClientOptions{}.quarantine};
  Millis fence_retention_{ClientOptions{}.fence_retention};
  unsigned acks_{0};
};

/// Turns a parsed command back into words for Context::command_line(): its name, and then the arguments and options
/// that the user gave. Passwords are removed from URLs.
std::vector<std::string> given_words(const CLI::App& command);

}  // namespace redlease::cli
