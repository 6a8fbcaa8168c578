#include "redlease/detail/resp/tls.hpp"

#include <fmt/format.h>
#include "redlease/detail/base/tls_support.hpp"

namespace redlease::inline v0::detail {

Error tls_error(Errc code, const ServerConfig& endpoint, std::string_view why) {
  return {code, fmt::format("no TLS connection to {}: {}", endpoint.display, why)};
}

}  // namespace redlease::inline v0::detail

#ifndef REDLEASE_NO_TLS
#include <arpa/inet.h>
#include <fmt/ranges.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/resp/openssl_use.hpp"
#include "redlease/detail/resp/tls_context.hpp"
#include "redlease/detail/resp/tls_stream.hpp"

namespace redlease::inline v0::detail {
namespace {

Error setup_failed(Errc code, const ServerConfig& endpoint) {
  return tls_error(code, endpoint, fmt::format("OpenSSL could not be set up: {}", take_openssl_error().message()));
}

Error openssl_unusable(const ServerConfig& endpoint) {
  return tls_error(Errc::tls_failed, endpoint, OpensslUse::why_unusable());
}

std::string expected_name(const ServerConfig& endpoint) {
  std::string name = endpoint.tls.server_name.empty() ? endpoint.host : endpoint.tls.server_name;
  // Remove a final dot, which names in certificates and SNI do not have. A lone "." is kept, because an empty name
  // would switch the name check off.
  if (name.size() > 1 && name.back() == '.') name.pop_back();
  return name;
}

Result<TlsSession> make_session(const ServerConfig& endpoint) {
  const OpensslUse use;
  if (!use) return openssl_unusable(endpoint);
  ::ERR_clear_error();
  TlsSession session(::SSL_new(endpoint.tls_context->openssl.get()));
  std::unique_ptr<BIO, OpensslFree> in(::BIO_new(::BIO_s_mem()));
  std::unique_ptr<BIO, OpensslFree> out(::BIO_new(::BIO_s_mem()));
  // These allocations fail only for lack of memory, which may be temporary, so the error is one that callers retry.
  if (session == nullptr || in == nullptr || out == nullptr) return setup_failed(Errc::not_ready, endpoint);
  SSL* raw = session.get();
  ::SSL_set_bio(raw, in.release(), out.release());
  ::SSL_set_connect_state(raw);

  const std::string name = expected_name(endpoint);
  const std::string literal = name.substr(0, name.find('%'));  // without an IPv6 zone, which certificates lack
  unsigned char ignored[sizeof(in6_addr)];
  const bool address =
      ::inet_pton(AF_INET, name.c_str(), ignored) == 1 || ::inet_pton(AF_INET6, literal.c_str(), ignored) == 1;
  if (!address && ::SSL_set_tlsext_host_name(raw, name.c_str()) != 1) return setup_failed(Errc::tls_failed, endpoint);
  // The expected host name is set on the TLS session, because the OpenSSL context is shared by all Clients that have
  // the same certificate files, whatever their servers.
  if (!endpoint.tls.verify || !endpoint.tls.verify_name) return session;
  ::SSL_set_hostflags(raw, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  X509_VERIFY_PARAM* const checks = ::SSL_get0_param(raw);
  const int set = address ? ::X509_VERIFY_PARAM_set1_ip_asc(checks, literal.c_str())
                          : ::X509_VERIFY_PARAM_set1_host(checks, name.c_str(), name.size());
  if (set != 1) return setup_failed(Errc::tls_failed, endpoint);
  return session;
}

struct CertificateNames {
  std::vector<std::string> dns;     // the first few
  std::vector<std::string> common;  // at most one, and none if the certificate has a DNS name
};

// Returns the host names in a certificate, for an error message. A stranger may have written them, so names that could
// forge a line of a log or control a terminal are left out.
CertificateNames host_names_in(const X509* certificate) {
  constexpr std::size_t max_names = 3;
  constexpr std::size_t max_name_size = 253;
  if (certificate == nullptr) return {};
  void* extension = ::X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr);
  const std::unique_ptr<GENERAL_NAMES, decltype(&::GENERAL_NAMES_free)> entries(static_cast<GENERAL_NAMES*>(extension),
                                                                                ::GENERAL_NAMES_free);
  const auto add = [](std::vector<std::string>& to, const ASN1_STRING* value) {
    const unsigned char* text = ::ASN1_STRING_get0_data(value);
    std::string name(text, text + ::ASN1_STRING_length(value));
    const bool is_printable = std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
    if (is_printable && name.size() <= max_name_size) to.push_back(std::move(name));
  };
  CertificateNames names;
  bool has_dns_name = false;
  for (int i = 0; i < sk_GENERAL_NAME_num(entries.get()) && names.dns.size() < max_names; ++i) {
    const GENERAL_NAME* entry = sk_GENERAL_NAME_value(entries.get(), i);
    if (entry->type != GEN_DNS) continue;
    has_dns_name = true;
    add(names.dns, entry->d.dNSName);
  }
  if (has_dns_name) return names;

  // A common name that is an IP address is left out, because OpenSSL never compares addresses with it.
  auto* const subject = ::X509_get_subject_name(certificate);
  const int common_name = ::X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (common_name >= 0) add(names.common, ::X509_NAME_ENTRY_get_data(::X509_NAME_get_entry(subject, common_name)));
  std::erase_if(names.common,
                [](const std::string& name) { return name.find_first_not_of("0123456789.") == name.npos; });
  return names;
}

// Says what to do if the certificate is for another name. What keeps the name check is suggested first. Switching the
// check off is suggested only with a ca_file, since validate() refuses it otherwise.
std::string advice_for_wrong_name(const TlsStream& stream, const TlsOptions& options) {
  constexpr unsigned long openssl_4_1 = 0x40100000;
  constexpr std::string_view set_name =
      "set TlsOptions::server_name to a name that is in the certificates of all your servers and sentinels";
  const CertificateNames names = host_names_in(stream.server_certificate());
  std::string advice;
  if (names.common.empty()) {
    if (!names.dns.empty()) advice = fmt::format(". Its names include '{}'", fmt::join(names.dns, "', '"));
    advice += fmt::format(". If this is the right server, {}", set_name);
    if (std::ranges::any_of(names.dns, [](const std::string& name) { return name.contains('*'); }))
      advice += ", with a label such as 'redis' in place of the star";
  } else {
    advice = fmt::format(
        ". It has no DNS name, only the common name '{}', which OpenSSL ignores from version 4.1 on. If this is the "
        "right server, give it a certificate with a subjectAltName",
        names.common.front());
    if (::OpenSSL_version_num() < openssl_4_1) advice += fmt::format(", or {}", set_name);
  }
  if (options.ca_file.empty()) return advice;
  return advice + fmt::format(
                      ". If no name fits, and the authority in '{}' signs only for servers that you trust, use "
                      "TlsOptions::verify_name = false",
                      options.ca_file);
}

// Whether OpenSSL could not follow the server's certificate to a trusted root. Which of these verdicts it gives depends
// on how much of the chain the server has sent, and on how much of it is in the CA file.
bool is_issuer_missing(long verdict) noexcept {
  return verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT || verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
         verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
}

// Says why a TLS handshake has failed. `end` is the result of its last step, which is would_block if the deadline has
// passed or a stop was requested.
//
// The error suggests a URL with redis:// instead of rediss:// only if the server has answered with something other than
// TLS. Silence or a closed connection may also come from a TLS server that is slow or has too many clients. A user who
// switched to redis:// in that case would send the password unencrypted.
Error explained(const Transfer& end, const TlsStream& stream, const ServerConfig& endpoint, bool stopped) {
  const OpensslUse use;
  if (!use) return openssl_unusable(endpoint);
  const auto error = [&](Errc code, std::string_view why, std::string_view what_to_do = "") {
    return tls_error(code, endpoint, fmt::format("{}; no command was sent{}", why, what_to_do));
  };
  if (stopped) return error(Errc::cancelled, "stopped in the handshake");
  if (end.status == Transfer::Status::would_block) {
    if (stream.has_received()) return error(Errc::timed_out, "the handshake did not end in time");
    return error(Errc::timed_out, "no answer to the handshake in time",
                 ". Does the server hang, is the timeout too short, or is this not its TLS port?");
  }
  if (const long verdict = stream.verdict(); endpoint.tls.verify && verdict != X509_V_OK) {
    std::string why = fmt::format("the server's certificate was refused: {}", ::X509_verify_cert_error_string(verdict));
    if (verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH) {
      why += fmt::format(", it does not name '{}'", expected_name(endpoint));
      return error(Errc::tls_failed, why, advice_for_wrong_name(stream, endpoint.tls));
    }
    if (verdict == X509_V_ERR_CERT_HAS_EXPIRED || verdict == X509_V_ERR_CERT_NOT_YET_VALID) {
      why += " (the server needs another, unless the clock of this machine is wrong)";
    } else {
      why +=
          fmt::format(" (trusted is {}; TlsOptions::ca_file says what to trust)",
                      endpoint.tls.ca_file.empty() ? "the system's store" : fmt::format("'{}'", endpoint.tls.ca_file));
    }
    if (is_issuer_missing(verdict) && !endpoint.tls.ca_file.empty()) {
      return error(Errc::tls_failed, why,
                   ". The CA file needs the root certificate of the server's chain, and any intermediate certificate "
                   "that the server does not send");
    }
    return error(Errc::tls_failed, why);
  }
  const int reason = is_tls_error(end.error)
                         ? ERR_GET_REASON(static_cast<unsigned long>(static_cast<unsigned>(end.error.value())))
                         : 0;
  if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST) {
    return error(Errc::tls_failed, "the server does not seem to speak TLS on this port",
                 ". If it does not, the URL must begin with redis://");
  }
  if (end.status == Transfer::Status::closed || end.error == std::errc::connection_reset ||
      end.error == std::errc::broken_pipe) {
    if (stream.has_received()) return error(Errc::connection_closed, "the server closed it in the handshake");
    return error(Errc::connection_closed,
                 "the server closed it before the handshake, as one does that has reached maxclients",
                 ". If it has not, is this its TLS port?");
  }
  // An error that does not come from OpenSSL comes from the network, and then a retry may help.
  const bool by_tls = is_tls_error(end.error);
  return error(by_tls ? Errc::tls_failed : Errc::connection_closed,
               fmt::format("the handshake failed: {}", end.error.message()));
}

}  // namespace

bool is_tls_error(const std::error_code& error) noexcept { return error.category() == tls_category(); }

Task<std::optional<Error>> start_tls(Loop& loop, std::unique_ptr<Stream>& stream, const ServerConfig& endpoint,
                                     const Cancellation& cancellation) {
  Result<TlsSession> session = make_session(endpoint);
  if (!session.has_value()) co_return session.error();

  auto encrypted = std::make_unique<TlsStream>(std::move(stream), std::move(session).value());
  short events = 0;
  for (;;) {
    const Transfer step = encrypted->handshake(events);
    if (step.status == Transfer::Status::ok) break;
    if (step.status != Transfer::Status::would_block || loop.expired(cancellation))
      co_return explained(step, *encrypted, endpoint, cancellation.stop.stop_requested());
    co_await loop.wait_ready(*encrypted, events, cancellation);
  }
  stream = std::move(encrypted);
  co_return std::nullopt;
}

}  // namespace redlease::inline v0::detail
#else

namespace redlease::inline v0::detail {

bool is_tls_error(const std::error_code&) noexcept { return false; }

// In a build without TLS, parse_server refuses URLs that ask for it, so this function is never called.
Task<std::optional<Error>> start_tls(Loop&, std::unique_ptr<Stream>&, const ServerConfig& endpoint,
                                     const Cancellation&) {
  co_return tls_error(Errc::tls_failed, endpoint, tls_missing);
}

}  // namespace redlease::inline v0::detail
#endif
