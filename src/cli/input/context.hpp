#pragma once
#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/server_url.hpp"
#include "cli/process/inherited.hpp"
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
  /// Adds the common options.
  Context(CLI::App&, const Inherited&);
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  /// Set by the chosen command while the command line is parsed; run by main().
  std::function<int()> action;
  /// The words after "--" on the command line of run, unchanged.
  std::vector<std::string> command;
  const Inherited& inherited;

  /// Creates a Client for the server. `base` holds the command's own options. Throws Failure (usage) for invalid
  /// options.
  Client client(ClientOptions base = {}) const;
  /// What client() passes to the Client: the URL with its password, and `base` with the common options.
  const std::string& url_with_login() const;
  ClientOptions client_options(ClientOptions base = {}) const;
  /// `quorum:`: a majority of several servers grants the leases.
  bool on_quorum() const { return names_quorum(url_); }
  /// The URL of a cluster: each lease is on one of its nodes.
  bool on_cluster() const { return url_.find("+cluster://") != url_.npos; }
  /// A context for each server of a quorum, as if its URL alone had been given. Any other URL counts as one server.
  std::vector<std::unique_ptr<const Context>> members() const;
  /// A context for one node of the cluster, as if its URL alone had been given.
  std::unique_ptr<const Context> node(const Endpoint&) const;
  /// Throws Failure (usage) for `memory:`, which has no leases to look at and keeps none after this process.
  void insist_on_a_server() const;
  /// `memory:` or `memory:name`: leases that end with this process.
  bool in_memory() const { return url_.starts_with("memory:"); }
  /// The environment variables with which a command run by us finds the same server and keys. A password from --url is
  /// left out, since more users can read a child's environment.
  std::map<std::string, std::string> environment() const;
  /// The URL for messages, without users and passwords.
  std::string server() const;
  /// The URL's user, as named in the server's ACL.
  std::string user() const;
  /// A shell command that runs this tool with `words` on the same server and keys. It holds no password: if the
  /// environment or a file does not provide it, the command asks for it. `key`, if any, comes last and may look like an
  /// option. Throws Failure (usage) for an invalid URL.
  std::string command_line(const std::vector<std::string>& words, const std::string& key = {}) const;
  /// A shell command that opens a command prompt on this server.
  std::string server_shell(const Endpoint&) const;
  std::optional<Millis> op_timeout() const { return op_timeout_; }
  /// The timeout of a request that the tool sends itself: `usual`, or --op-timeout if that is longer.
  Millis timeout(Millis usual) const { return op_timeout_ > usual ? *op_timeout_ : usual; }
  const std::string& prefix() const { return prefix_; }
  Millis quarantine() const { return quarantine_; }
  Millis fence_retention() const { return fence_retention_; }
  bool on_disk() const { return on_disk_; }

  bool json() const { return json_; }
  bool quiet() const { return quiet_; }
  /// Prints one JSON document and a line end on stdout. Replaces bytes that are not UTF-8.
  static void print_json(const Json&, int indent = 2);
  static constexpr int one_line = -1;  ///< an `indent`
  /// With --json, prints the error of a failed command.
  void print_json_error(const std::string& code, const std::string& message) const;
  /// Prints a line on stderr, unless --quiet is given. Adds the line end.
  void remark(std::string_view) const;

 private:
  struct Access {
    std::string url;               // with the password, unless that is in a file that can be read again
    TlsOptions tls;                // only files that can be read more than once
    bool rereads_password{false};  // from that file, for each new connection
  };
  Context(const Context& whole, std::string url, Access);
  // The first call reads the files, since a pipe can be read only once. Call it on the main thread only.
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
  bool tls_any_name_{false};  // access() turns it into TlsOptions::verify_name
  mutable std::optional<Access> access_;
  bool json_{false}, quiet_{false};
  Millis quarantine_{ClientOptions{}.quarantine};
  Millis fence_retention_{ClientOptions{}.fence_retention};
  unsigned acks_{0};
  bool on_disk_{false};
};

/// The command's name and what was given to it, as words for Context::command_line(). URLs come without passwords.
std::vector<std::string> given_words(const CLI::App& command);

}  // namespace redlease::cli
