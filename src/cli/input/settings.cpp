#include "cli/input/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "cli/input/duration_option.hpp"
#include "cli/input/number_option.hpp"
#include "redlease/detail/resp/tls_text.hpp"

namespace redlease::cli {

void add_settings(CLI::App& app, Settings& settings) {
  settings.password = from_environment("REDLEASE_PASSWORD");
  settings.sentinel_password = from_environment("REDLEASE_SENTINEL_PASSWORD");
  // There is no default server. sudo and cron drop REDLEASE_URL, and each machine would then lock at its own localhost.
  app.add_option(
         "--url", settings.url,
         "The server; required. Its forms: redis://host:port, redis://user@host/db, rediss://host (TLS), "
         "redis+sentinel://host,host/name, redis+cluster://host,host, unix:///path, quorum:URL,URL,URL, memory:")
      ->envname("REDLEASE_URL")
      ->type_name("URL");
  app.add_option("--password-file", settings.password_file,
                 "Read the password from this file's first line instead of REDLEASE_PASSWORD")
      ->envname("REDLEASE_PASSWORD_FILE")
      ->type_name("FILE");
  add_duration(app, "--quarantine", settings.quarantine,
               "How long a quorum's server grants no leases after it starts; the same for all clients; default 1m")
      ->envname("REDLEASE_QUARANTINE");
  add_duration(app, "--fence-retention", settings.fence_retention,
               "How long a free name's last fence is kept; default 10m")
      ->envname("REDLEASE_FENCE_RETENTION");
  const auto set_acks = [&settings](unsigned n) { settings.acks = n; };
  add_number<unsigned>(app, "--acks", set_acks, "How many replicas must confirm each grant and renewal; default 0")
      ->envname("REDLEASE_ACKS");
  app.add_option("--prefix", settings.prefix, "A prefix for every key; must be the same for all clients")
      ->envname("REDLEASE_PREFIX")
      ->type_name("TEXT");
  add_duration(app, "--op-timeout", settings.op_timeout,
               "The timeout of one request; default a third of the ttl, at most 1s");
  app.add_option("--tls-ca", settings.tls.ca_file, "CA certificates (PEM) to trust instead of the system's")
      ->envname("REDLEASE_TLS_CA")
      ->type_name("FILE");
  app.add_option("--tls-cert", settings.tls.cert_file, "The client certificate (PEM)")
      ->envname("REDLEASE_TLS_CERT")
      ->type_name("FILE");
  app.add_option("--tls-key", settings.tls.key_file, "The client certificate's private key (PEM)")
      ->envname("REDLEASE_TLS_KEY")
      ->type_name("FILE");
  app.add_option("--tls-name", settings.tls.server_name,
                 "The name expected in the certificate of every server and sentinel; default the URL's host")
      ->envname("REDLEASE_TLS_NAME")
      ->type_name("NAME");
  app.add_flag("--tls-any-name", settings.tls_any_name,
               "Accept a certificate with any name, if the private authority of --tls-ca has signed it")
      ->envname("REDLEASE_TLS_ANY_NAME");
  // --json takes effect as soon as it is parsed, so that an error in another option is reported as JSON too.
  app.add_flag("--json", settings.printer.json, "Print JSON")->trigger_on_parse();
  app.add_flag("-q,--quiet", settings.printer.quiet, "Print only results and errors");
}

bool is_on_command_line(const CLI::App& app, const std::string& option) {
  return std::ranges::count(app.parse_order(), app.get_option_no_throw(option)) > 0;
}

std::optional<std::string> text_in_place_of_tls_file(const CLI::App& app, const std::vector<std::string>& stray_words) {
  const bool is_split = std::ranges::any_of(stray_words, detail::has_pem_marker);
  const auto is_text = [&](const std::string& value) {
    return detail::may_be_tls_text(value) || (is_split && !detail::path_exists(value));
  };
  for (const char* name : {"--tls-key", "--tls-cert", "--tls-ca"}) {
    const CLI::Option& option = *app.get_option(name);
    if (std::ranges::any_of(option.results(), is_text))
      return fmt::format("{} or {} {}", name, option.get_envname(), detail::tls_path_expected);
  }
  if (std::ranges::any_of(app.get_option("--tls-name")->results(), detail::has_pem_marker))
    return "--tls-name or REDLEASE_TLS_NAME must be a host name or an address, but seems to be a key or a certificate";
  return std::nullopt;
}

std::string_view from_environment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? std::string_view() : value;
}

}  // namespace redlease::cli
