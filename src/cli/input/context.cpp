#include "cli/input/context.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include <cstdlib>
#include <filesystem>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/base/text.hpp"
#include "cli/input/input_file.hpp"
#include "cli/input/password_scope.hpp"
#include "cli/input/server_url.hpp"
#include "redlease/endpoint.hpp"

namespace redlease::cli {
namespace {

std::string read_password(const std::string& file) {
  if (!looks_like_path(file)) {
    throw Failure(Exit::usage, "usage",
                  "the file of --password-file or REDLEASE_PASSWORD_FILE was not found. Its name is not shown, because "
                  "it may be the password itself, which belongs in REDLEASE_PASSWORD");
  }
  std::string line = InputFile(file).first_line();
  if (looks_like_utf16(line))
    throw Failure(Exit::usage, "usage", fmt::format("{} is saved as UTF-16. Save it as UTF-8", file));
  if (line.starts_with(utf8_bom)) line.erase(0, utf8_bom.size());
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

Context::Context(CLI::App& app, const Inherited& given) : inherited(given) { add_settings(app, settings_); }

void Context::complete(const CLI::App& app) {
  // This cannot be left to the library, because suggested command lines name these files too.
  if (const auto mistake = text_in_place_of_tls_file(app); mistake && !app.got_subcommand("help"))
    throw Failure(Exit::usage, "usage", *mistake);

  if (!settings_.url.contains("+sentinel://")) settings_.sentinel_password.clear();
  const auto withhold = [this, scope = PasswordScope()](std::string_view name, std::string& value) {
    if (!scope.excludes(name, value, settings_.url)) return;
    value.clear();
    withheld_.push_back(name);
  };
  if (!is_on_command_line(app, "--password-file")) withhold("REDLEASE_PASSWORD_FILE", settings_.password_file);
  withhold("REDLEASE_PASSWORD", settings_.password);
  withhold("REDLEASE_SENTINEL_PASSWORD", settings_.sentinel_password);

  // For a server without TLS, an empty value is the way to override the variable.
  const bool only_overrides = !from_environment("REDLEASE_TLS_CA").empty() && !uses_tls(settings_.url);
  if (is_on_command_line(app, "--tls-ca") && settings_.tls.ca_file.empty() && !only_overrides) {
    throw Failure(Exit::usage, "usage",
                  "--tls-ca is empty; nothing was done. Is a variable not set? To trust the system's authorities, "
                  "leave the option out, and unset REDLEASE_TLS_CA");
  }
}

std::string Context::with_withheld_passwords(const std::string& message) const {
  if (withheld_.empty()) return message;
  return with_sentence(message, fmt::format("The tool has withheld {}, which an outer `redlease run` uses for another "
                                            "server. If this server may have that too, put {}= before this command",
                                            fmt::join(withheld_, " and "), PasswordScope::variable));
}

Context::Context(const Context& whole, std::string url, Access access)
    : inherited(whole.inherited), settings_(whole.settings_), access_(std::move(access)) {
  settings_.url = std::move(url);
  // A quorum with TLS may include a Unix socket. For that server alone, the TLS options would be refused.
  if (settings_.url.starts_with("unix:")) {
    settings_.tls = {};
    settings_.tls_any_name = false;
    access_->tls = {};
  }
}

// Returns the URL with the password from --password-file or REDLEASE_PASSWORD added. The file's permissions are not
// checked, because on shared machines a whole group often needs to read it.
std::string Context::url_with_password() const {
  const std::string url = url_from_environment().value_or(settings_.url);
  const std::string& password = settings_.password;
  if (settings_.password_file.empty()) return password.empty() ? url : with_password(url, password);
  if (!password.empty()) {
    throw Failure(Exit::usage, "usage", "a password is given twice: in a file, and in REDLEASE_PASSWORD");
  }
  return with_password(url, read_password(settings_.password_file));
}

// Returns the URL to use when the library gets the password from password_provider(). That password is for the data
// servers only. But if the URL names a sentinel user without a password, the library would ask the provider for the
// sentinels' password too. To prevent that, an empty sentinel password is added to the URL.
std::string Context::url_for_password_file() const {
  const std::string url = url_from_environment().value_or(settings_.url);
  const bool user_only = has_only_sentinel_user(url) && settings_.sentinel_password.empty();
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
  if (settings_.url == url) return url;
  const bool separate = !settings_.password_file.empty() || !settings_.password.empty();
  if (settings_.url != without_password(url) && settings_.url != without_possible_password(url)) return std::nullopt;
  if (separate && !lacks_password(url)) return std::nullopt;
  return url;
}

const Context::Access& Context::access() const {
  if (access_) return *access_;
  TlsOptions tls = settings_.tls;
  tls.verify_name = !settings_.tls_any_name;
  // Report an invalid URL before reading the password, which can block if it comes from a pipe.
  (void)checked_server(settings_.url);
  // A Client would validate the TLS options too, but `doctor` and the key scans connect without a Client.
  if (const auto mistake = validate_url(settings_.url, {.tls = tls})) {
    throw Failure(Exit::usage, "usage", with_flags(without_tool_prefix(*mistake)));
  }
  // Read the password file now even if it will be read again later, so that a bad file is reported at once.
  Access access{url_with_password(), tls};
  if (!settings_.password_file.empty() && can_be_read_again(settings_.password_file)) {
    access.url = url_for_password_file();
    access.rereads_password = true;
  }
  if (!settings_.sentinel_password.empty())
    access.url = with_sentinel_password(access.url, settings_.sentinel_password);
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
  const char* variable = std::getenv("REDLEASE_URL");
  if (url.empty() && variable == nullptr) {
    throw Failure(Exit::usage, "usage",
                  "no server is named; nothing was done. Give --url, or set REDLEASE_URL, which sudo and cron do not "
                  "pass on from your shell.\nAll machines that share a lease must name the same server. For one on "
                  "this machine:\n  export REDLEASE_URL=redis://127.0.0.1:6379");
  }
  if (const auto mistake = validate_url(url)) {
    throw Failure(Exit::usage, "usage",
                  fmt::format("{}: {}", variable != nullptr && settings_.url == variable ? "REDLEASE_URL" : "--url",
                              without_tool_prefix(*mistake)));
  }
  if (in_memory()) return url;
  std::vector<std::string> servers = server_urls(url);
  for (std::string& server : servers) server = parse_endpoint(server).display;
  return fmt::format("{}{}", on_quorum() ? "quorum:" : "", fmt::join(servers, ","));
}

const std::string& Context::url_with_login() const {
  if (in_memory()) return settings_.url;
  (void)checked_server(access().url);
  return access().url;
}

Client Context::client(ClientOptions base) const { return Client(url_with_login(), client_options(std::move(base))); }

ClientOptions Context::client_options(ClientOptions base) const {
  base.name = "redlease-cli";
  base.call_timeout = settings_.op_timeout.value_or(base.call_timeout);
  base.key_prefix = settings_.prefix;
  base.quarantine = settings_.quarantine;
  base.fence_retention = settings_.fence_retention;
  base.acks = settings_.acks;
  if (in_memory()) return base;
  base.tls = access().tls;
  if (access().rereads_password) base.credentials = password_provider(settings_.password_file);
  return base;
}

// Empty settings are exported too. They must override any value that the user's command would otherwise inherit.
std::map<std::string, std::string> Context::environment() const {
  std::map<std::string, std::string> out;
  if (!url_from_environment()) out["REDLEASE_URL"] = without_password(settings_.url);
  if (on_quorum()) out["REDLEASE_QUARANTINE"] = fmt::format("{}ms", settings_.quarantine.count());
  out["REDLEASE_FENCE_RETENTION"] = fmt::format("{}ms", settings_.fence_retention.count());
  out["REDLEASE_ACKS"] = std::to_string(settings_.acks);
  out["REDLEASE_PREFIX"] = settings_.prefix;
  out["REDLEASE_TLS_NAME"] = settings_.tls.server_name;
  out["REDLEASE_TLS_ANY_NAME"] = settings_.tls_any_name ? "1" : "";
  for (const auto& [name, file] : {std::pair{"REDLEASE_PASSWORD_FILE", &settings_.password_file},
                                   {"REDLEASE_TLS_CA", &settings_.tls.ca_file},
                                   {"REDLEASE_TLS_CERT", &settings_.tls.cert_file},
                                   {"REDLEASE_TLS_KEY", &settings_.tls.key_file}}) {
    out[name] = !file->empty() && can_be_read_again(*file) ? std::filesystem::absolute(*file).string() : "";
  }
  PasswordScope scope;
  if (!in_memory()) {
    scope.add("REDLEASE_PASSWORD_FILE", out["REDLEASE_PASSWORD_FILE"], settings_.url);
    scope.add("REDLEASE_PASSWORD", settings_.password, settings_.url);
    scope.add("REDLEASE_SENTINEL_PASSWORD", settings_.sentinel_password, settings_.url);
  }
  out[PasswordScope::variable] = scope.str();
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
  const std::vector<std::string> given = server_urls(url_from_environment().value_or(settings_.url)),
                                 used = server_urls(all.url);
  for (std::size_t i = 0; i < used.size(); ++i) {
    servers.emplace_back(new Context(*this, given[i], {used[i], all.tls, all.rereads_password}));
  }
  return servers;
}

std::unique_ptr<const Context> Context::node(const Endpoint& node) const {
  const Access& all = access();
  const std::string given = url_from_environment().value_or(settings_.url);
  return std::unique_ptr<const Context>(
      new Context(*this, node_url(given, node), {node_url(all.url, node), all.tls, all.rereads_password}));
}

std::string Context::server() const { return printable(in_memory() ? settings_.url : checked_server(settings_.url)); }

std::string Context::user() const {
  const std::string user = parse_endpoint(server_urls(settings_.url).front()).user;
  return user.empty() ? "default" : user;
}

}  // namespace redlease::cli
