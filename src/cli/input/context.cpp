#include "cli/input/context.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/input/input_file.hpp"
#include "cli/input/server_url.hpp"
#include "redlease/endpoint.hpp"

namespace redlease::cli {
namespace {

// Returns the value of an environment variable, or an empty text if it is not set. The two cases are treated alike,
// because a service's configuration may set a password variable to nothing when there is no password.
std::string_view from_environment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? std::string_view() : value;
}

std::string read_password(const std::string& file) {
  if (!looks_like_path(file)) {
    throw Failure(Exit::usage, "usage",
                  "the file of --password-file or REDLEASE_PASSWORD_FILE was not found. Its name is not shown, because "
                  "it may be the password itself, which belongs in REDLEASE_PASSWORD");
  }
  std::string line = InputFile(file).first_line();
  if (line.empty())
    throw Failure(Exit::usage, "usage", fmt::format("{} contains no password: its first line is empty", file));
  return line;
}

// Returns a callback for ClientOptions::credentials that reads the password from the file. If a server of a quorum has
// its own password in the URL, that one is used instead.
auto password_provider(const std::string& file) {
  return [file](const Endpoint& server) {
    return Credentials{.password = server.password ? *server.password : read_password(file)};
  };
}

}  // namespace

Context::Context(CLI::App& app, const Inherited& given) : inherited(given) {
  // CLI11 would ignore an empty REDLEASE_URL and use localhost, so that each machine would lock on its own server. An
  // empty value is probably a mistake, so remove the default and let the URL be reported as invalid.
  if (const char* url = std::getenv("REDLEASE_URL"); url != nullptr && *url == '\0') url_.clear();
  app.add_option(
         "--url", url_,
         "The server; default redis://127.0.0.1:6379. Other forms: redis://user@host/db, rediss://host (TLS), "
         "redis+sentinel://host,host/name, redis+cluster://host,host, unix:///path, quorum:URL,URL,URL, memory:")
      ->envname("REDLEASE_URL")
      ->type_name("URL");
  app.add_option("--password-file", password_file_,
                 "Read the password from this file's first line instead of REDLEASE_PASSWORD")
      ->envname("REDLEASE_PASSWORD_FILE")
      ->type_name("FILE");
  add_duration(app, "--quarantine", quarantine_,
               "How long a quorum's server grants no leases after it starts; the same for all clients; default 1m")
      ->envname("REDLEASE_QUARANTINE");
  add_duration(app, "--fence-retention", fence_retention_, "How long a free name's last fence is kept; default 10m")
      ->envname("REDLEASE_FENCE_RETENTION");
  app.add_option("--acks", acks_, "How many replicas must confirm each grant and renewal; default 0")
      ->check(whole_number)
      ->envname("REDLEASE_ACKS")
      ->type_name("N");
  app.add_option("--prefix", prefix_, "A prefix for every key; must be the same for all clients")
      ->envname("REDLEASE_PREFIX")
      ->type_name("TEXT");
  add_duration(app, "--op-timeout", op_timeout_, "The timeout of one request; default a third of the ttl, at most 1s");
  app.add_option("--tls-ca", tls_.ca_file, "CA certificates (PEM) to trust instead of the system's")
      ->envname("REDLEASE_TLS_CA")
      ->type_name("FILE");
  app.add_option("--tls-cert", tls_.cert_file, "The client certificate (PEM)")
      ->envname("REDLEASE_TLS_CERT")
      ->type_name("FILE");
  app.add_option("--tls-key", tls_.key_file, "The client certificate's private key (PEM)")
      ->envname("REDLEASE_TLS_KEY")
      ->type_name("FILE");
  app.add_option("--tls-name", tls_.server_name,
                 "The name expected in the certificate of every server and sentinel; default the URL's host")
      ->envname("REDLEASE_TLS_NAME")
      ->type_name("NAME");
  app.add_flag("--tls-any-name", tls_any_name_,
               "Accept a certificate with any name, if the private authority of --tls-ca has signed it")
      ->envname("REDLEASE_TLS_ANY_NAME");
  // --json takes effect as soon as it is parsed, so that an error in another option is reported as JSON too.
  app.add_flag("--json", json_, "Print JSON")->trigger_on_parse();
  app.add_flag("-q,--quiet", quiet_, "Print only results and errors");
}

Context::Context(const Context& whole, std::string url, Access access)
    : inherited(whole.inherited),
      url_(std::move(url)),
      password_file_(whole.password_file_),
      prefix_(whole.prefix_),
      op_timeout_(whole.op_timeout_),
      tls_(whole.tls_),
      tls_any_name_(whole.tls_any_name_),
      access_(std::move(access)),
      json_(whole.json_),
      quiet_(whole.quiet_),
      quarantine_(whole.quarantine_),
      fence_retention_(whole.fence_retention_),
      acks_(whole.acks_) {
  // A quorum with TLS may include a Unix socket. For that server alone, the TLS options would be refused.
  if (url_.starts_with("unix:")) {
    tls_ = {};
    tls_any_name_ = false;
    access_->tls = {};
  }
}

// Returns the URL with the password from --password-file or REDLEASE_PASSWORD added. The file's permissions are not
// checked, because on shared machines a whole group often needs to read it.
std::string Context::url_with_password() const {
  const std::string url = url_from_environment().value_or(url_);
  const std::string_view password = from_environment("REDLEASE_PASSWORD");
  if (password_file_.empty()) return password.empty() ? url : with_password(url, password);
  if (!password.empty()) {
    throw Failure(Exit::usage, "usage", "a password is given twice: in a file, and in REDLEASE_PASSWORD");
  }
  return with_password(url, read_password(password_file_));
}

// Returns the URL to use when the library gets the password from password_provider(). That password is for the data
// servers only. But if the URL names a sentinel user without a password, the library would ask the provider for the
// sentinels' password too. To prevent that, an empty sentinel password is added to the URL.
std::string Context::url_for_password_file() const {
  const std::string url = url_from_environment().value_or(url_);
  const bool user_only = has_only_sentinel_user(url) && from_environment("REDLEASE_SENTINEL_PASSWORD").empty();
  return user_only ? with_sentinel_password(url, "") : url;
}

// Returns REDLEASE_URL if it is the URL in use, or if --url differs from it only by lacking the passwords. The second
// case exists because the command lines that the tool suggests contain no password, and must still work when pasted.
// Such a line may also have a placeholder for a user who could be a mistyped password.
//
// The second case does not apply if REDLEASE_URL has a password for every server, and the user also gives one in a file
// or in REDLEASE_PASSWORD. The tool then uses that separate password, rather than complaining that a password is given
// twice.
std::optional<std::string> Context::url_from_environment() const {
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) return std::nullopt;
  if (url_ == url) return url;
  const bool separate = !password_file_.empty() || !from_environment("REDLEASE_PASSWORD").empty();
  if (url_ != without_password(url) && url_ != without_possible_password(url)) return std::nullopt;
  if (separate && !lacks_password(url)) return std::nullopt;
  return url;
}

const Context::Access& Context::access() const {
  if (access_) return *access_;
  TlsOptions tls = tls_;
  tls.verify_name = !tls_any_name_;
  // Report an invalid URL before reading the password, which can block if it comes from a pipe.
  (void)checked_server(url_);
  // A Client would validate the TLS options too, but `doctor` and the key scans connect without a Client.
  if (const auto mistake = validate_url(url_, {.tls = tls})) {
    throw Failure(Exit::usage, "usage", with_flags(without_tool_prefix(*mistake)));
  }
  // Read the password file now even if it will be read again later, so that a bad file is reported at once.
  Access access{url_with_password(), tls};
  if (!password_file_.empty() && can_be_read_again(password_file_)) {
    access.url = url_for_password_file();
    access.rereads_password = true;
  }
  if (const auto password = from_environment("REDLEASE_SENTINEL_PASSWORD"); !password.empty()) {
    access.url = with_sentinel_password(access.url, password);
  }
  // A pipe can be read only once, so TLS files that are pipes are copied into memory. Each path is copied only once,
  // because the certificate and its key may come from the same pipe.
  std::map<std::string, std::string> copies;
  for (std::string* file : {&access.tls.ca_file, &access.tls.cert_file, &access.tls.key_file}) {
    if (file->empty() || can_be_read_again(*file)) continue;
    std::string& copy = copies[*file];
    if (copy.empty()) copy = path_in_memory(InputFile(*file).all());
    *file = copy;
  }
  return access_.emplace(std::move(access));
}

// Validates the URL, and returns it without users and passwords. If it is invalid, the Failure says whether it came
// from --url or REDLEASE_URL, but does not quote it, because it may contain a password.
std::string Context::checked_server(const std::string& url) const {
  if (const auto mistake = validate_url(url)) {
    const char* variable = std::getenv("REDLEASE_URL");
    throw Failure(Exit::usage, "usage",
                  fmt::format("{}: {}", variable != nullptr && url_ == variable ? "REDLEASE_URL" : "--url",
                              without_tool_prefix(*mistake)));
  }
  if (in_memory()) return url;
  std::vector<std::string> servers = server_urls(url);
  for (std::string& server : servers) server = parse_endpoint(server).display;
  return fmt::format("{}{}", on_quorum() ? "quorum:" : "", fmt::join(servers, ","));
}

const std::string& Context::url_with_login() const {
  if (in_memory()) return url_;
  (void)checked_server(access().url);
  return access().url;
}

Client Context::client(ClientOptions base) const { return Client(url_with_login(), client_options(std::move(base))); }

ClientOptions Context::client_options(ClientOptions base) const {
  base.name = "redlease-cli";
  base.call_timeout = op_timeout_.value_or(base.call_timeout);
  base.key_prefix = prefix_;
  base.quarantine = quarantine_;
  base.fence_retention = fence_retention_;
  base.acks = acks_;
  if (in_memory()) return base;
  base.tls = access().tls;
  if (access().rereads_password) base.credentials = password_provider(password_file_);
  return base;
}

// Empty settings are exported too. They must override any value that the user's command would otherwise inherit.
std::map<std::string, std::string> Context::environment() const {
  std::map<std::string, std::string> out;
  if (!url_from_environment()) out["REDLEASE_URL"] = without_password(url_);
  if (on_quorum()) out["REDLEASE_QUARANTINE"] = fmt::format("{}ms", quarantine_.count());
  out["REDLEASE_FENCE_RETENTION"] = fmt::format("{}ms", fence_retention_.count());
  out["REDLEASE_ACKS"] = std::to_string(acks_);
  out["REDLEASE_PREFIX"] = prefix_;
  out["REDLEASE_TLS_NAME"] = tls_.server_name;
  out["REDLEASE_TLS_ANY_NAME"] = tls_any_name_ ? "1" : "";
  for (const auto& [name, file] : {std::pair{"REDLEASE_PASSWORD_FILE", &password_file_},
                                   {"REDLEASE_TLS_CA", &tls_.ca_file},
                                   {"REDLEASE_TLS_CERT", &tls_.cert_file},
                                   {"REDLEASE_TLS_KEY", &tls_.key_file}}) {
    out[name] = !file->empty() && can_be_read_again(*file) ? std::filesystem::absolute(*file).string() : "";
  }
  return out;
}

void Context::require_server() const {
  if (!in_memory()) return;
  throw Failure(
      Exit::usage, "usage",
      "this command needs a server, and memory: keeps leases only inside one process: set --url or REDLEASE_URL");
}

std::vector<std::unique_ptr<const Context>> Context::members() const {
  require_server();
  std::vector<std::unique_ptr<const Context>> servers;
  const Access& all = access();
  const std::vector<std::string> given = server_urls(url_from_environment().value_or(url_)),
                                 used = server_urls(all.url);
  for (std::size_t i = 0; i < used.size(); ++i) {
    servers.emplace_back(new Context(*this, given[i], {used[i], all.tls, all.rereads_password}));
  }
  return servers;
}

std::unique_ptr<const Context> Context::node(const Endpoint& node) const {
  const Access& all = access();
  const std::string given = url_from_environment().value_or(url_);
  return std::unique_ptr<const Context>(
      new Context(*this, node_url(given, node), {node_url(all.url, node), all.tls, all.rereads_password}));
}

std::string Context::server() const { return printable(in_memory() ? url_ : checked_server(url_)); }

void Context::print_json(const Json& document, int indent) {
  print(printable_json(document.dump(indent, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace)) + "\n");
}

void Context::print_json_error(const std::string& code, const std::string& message) const {
  // The error takes a single line, because readers of `watch --json` expect one document per line.
  if (json_) print_json({{"error", {{"code", code}, {"message", message}}}}, one_line);
}

void Context::remark(std::string_view text) const {
  if (!quiet_) print_error(text);
}

}  // namespace redlease::cli
