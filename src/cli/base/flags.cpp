#include "cli/base/flags.hpp"

#include <utility>

namespace redlease::cli {
namespace {

// Each pair has a phrase from the library's error messages, and what the tool prints in its place.
constexpr std::pair<std::string_view, std::string_view> flags[]{
    {"BreakMode::force", "--force"},
    {"ClientOptions::acks", "--acks"},
    {"ClientOptions::fence_retention", "--fence-retention"},
    {"ClientOptions::credentials", "--password-file"},
    {"ClientOptions::key_prefix", "--prefix"},
    {"ClientOptions::quarantine", "--quarantine"},
    {"add ?sentinel_password=… to the URL", "set REDLEASE_SENTINEL_PASSWORD"},
    {"see sentinel_password in the URL", "see sentinel_password in the URL, or REDLEASE_SENTINEL_PASSWORD"},
    {"ClientOptions::call_timeout", "--op-timeout"},
    {"ClientOptions::tls is set", "a --tls-* option or a REDLEASE_TLS_* variable is set"},
    {"ClientOptions::tls needs", "TLS needs"},
    {"ClientOptions::tls.cert_file and tls.key_file", "--tls-cert and --tls-key"},
    {"ClientOptions::tls.verify_name = false needs tls.ca_file", "--tls-any-name needs --tls-ca"},
    {"LeaseOptions::fence_floor", "--fence-floor"},
    {"LeaseOptions::fenced = false", "--no-fence"},
    {"fenced = false", "--no-fence"},
    {"LeaseOptions::label", "--label"},
    {"LeaseOptions::max_hold", "--max-hold"},
    {"LeaseOptions::min_hold", "--min-hold"},
    {"LeaseOptions::op_timeout", "--op-timeout"},
    {"LeaseOptions::renew_interval", "--renew-interval"},
    {"LeaseOptions::stop_before", "--stop-before"},
    {"LeaseOptions::ttl", "--ttl"},
    {"LeaseOptions::wait", "--wait"},
    {"OnceOptions::attempts", "--attempts"},
    {"OnceOptions::offset", "--period-offset"},
    {"OnceOptions::period_id", "--period-id"},
    {"OnceOptions::period", "--once-per"},
    {"OnceOptions::retention", "--period-retention"},
    {"OnceOptions::retry_delay", "--retry-delay"},
    {"OnceOptions::tolerance", "--period-tolerance"},
    {"Put the password into the URL", "Give the password with --password-file or REDLEASE_PASSWORD"},
    {"TlsOptions::ca_file", "--tls-ca"},
    {"TlsOptions::cert_file", "--tls-cert"},
    {"TlsOptions::key_file", "--tls-key"},
    {"TlsOptions::server_name", "--tls-name"},
    {"TlsOptions::verify_name = false", "--tls-any-name"},
};

}  // namespace

std::string with_flags(std::string_view text) {
  std::string out(text);
  for (const auto& [member, flag] : flags) {
    for (auto at = out.find(member); at != out.npos; at = out.find(member, at + flag.size())) {
      out.replace(at, member.size(), flag);
    }
  }
  return out;
}

std::string user_message(const Error& error) { return with_flags(error.detail); }

}  // namespace redlease::cli
