#include "../base/tls_support.hpp"
#ifndef REDLEASE_NO_TLS
#include "tls_transport.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <thread>

#include "../base/immortal.hpp"

namespace redlease::inline v0::detail {
namespace {

// Room for one record, so that one recv usually reads a whole reply.
constexpr std::size_t record_size = 16'384;
using Chunk = char[record_size + 512];

constexpr int openssl_is_gone = -1;

constinit std::atomic<int> openssl_users{0};
constinit std::atomic<bool> openssl_closing{false}, exit_handler_set{false};

// Bounded, since a forked child also counts the users in its parent's threads.
void drain_openssl_users() {
  openssl_closing = true;
  const Deadline until = deadline_in(Millis(2'000));
  while (openssl_users > 0 && LeaseClock::now() < until) std::this_thread::sleep_for(Millis(1));
}

class TlsCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "tls"; }
  std::string message(int packed) const override {
    const OpensslUse use;
    if (packed == openssl_is_gone || !use) return "OpenSSL is gone, since the process is exiting";
    const auto whole = static_cast<unsigned long>(static_cast<unsigned>(packed));
    const char* reason = ::ERR_reason_error_string(whole);
    return reason != nullptr ? std::string(reason).append(advice(ERR_GET_REASON(whole))) : "TLS protocol error";
  }

 private:
  // Advice on TLS alerts, which say why the server refused us. With TLS 1.3 they may arrive after the handshake.
  static std::string_view advice(int reason) noexcept {
    switch (reason) {
      case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      case SSL_R_SSLV3_ALERT_NO_CERTIFICATE:
      case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
      case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return ": the server wants a client certificate that it trusts, from TlsOptions::cert_file and "
               "TlsOptions::key_file";
      case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
        return ": the server may want a client certificate, from TlsOptions::cert_file and TlsOptions::key_file";
      default: return "";
    }
  }
};

Io at_exit() noexcept { return {0, IoStatus::failed, {openssl_is_gone, tls_category()}}; }

}  // namespace

OpensslUse::OpensslUse() noexcept {
  ++openssl_users;
  if (openssl_closing || ::OPENSSL_init_ssl(0, nullptr) != 1) return;
  usable_ = true;
  // Registered after OpenSSL's own handler, so it runs before that.
  if (!exit_handler_set.exchange(true)) (void)std::atexit(drain_openssl_users);
}

OpensslUse::~OpensslUse() { --openssl_users; }

const std::error_category& tls_category() { return immortal<TlsCategory>(); }

std::error_code take_openssl_error() {
  const unsigned long packed = ::ERR_get_error();
  ::ERR_clear_error();
  if (ERR_GET_LIB(packed) == ERR_LIB_SYS) return {ERR_GET_REASON(packed), std::system_category()};
  return {static_cast<int>(packed & 0xffffffffU), tls_category()};
}

void OpensslFree::operator()(SSL* p) const {
  if (const OpensslUse use; use) ::SSL_free(p);
}
void OpensslFree::operator()(SSL_CTX* p) const { ::SSL_CTX_free(p); }
void OpensslFree::operator()(BIO* p) const { ::BIO_free(p); }

Io TlsTransport::flush(const Limits& limits) noexcept {
  char* data = nullptr;
  const long size = BIO_get_mem_data(out_, &data);
  if (size <= 0) return {};
  const Io sent = socket_.write({data + flushed_, static_cast<std::size_t>(size) - flushed_}, limits);
  flushed_ += sent.bytes;
  if (sent.status != IoStatus::ok) return {0, sent.status, sent.error};
  (void)BIO_reset(out_);
  flushed_ = 0;
  return {};
}

Io TlsTransport::fill(const Limits& limits) noexcept {
  Chunk chunk;
  --openssl_users;  // exit() must not wait for the server
  const Io got = socket_.read(chunk, limits);
  ++openssl_users;
  if (openssl_closing) return at_exit();
  if (got.status != IoStatus::ok) return got;
  heard_ = true;
  if (::BIO_write(in_, chunk, static_cast<int>(got.bytes)) != static_cast<int>(got.bytes)) {
    return {0, IoStatus::failed, take_openssl_error()};
  }
  return {};
}

Io TlsTransport::broken(int ssl_error) noexcept {
  if (ssl_error == SSL_ERROR_ZERO_RETURN) {
    ::ERR_clear_error();
    return {0, IoStatus::closed, {}};
  }
  return {0, IoStatus::failed, take_openssl_error()};
}

Io TlsTransport::handshake(const Limits& limits) noexcept {
  for (;;) {
    ::ERR_clear_error();
    const int result = ::SSL_do_handshake(ssl_.get());
    const int error = ::SSL_get_error(ssl_.get(), result);
    const Io failure = result == 1 || error == SSL_ERROR_WANT_READ ? Io{} : broken(error);
    const Io sent = flush(limits);  // also sends an alert, so that the server's log shows the reason
    if (failure.status != IoStatus::ok) return failure;
    if (sent.status != IoStatus::ok) return sent;
    if (result == 1) return {};
    if (const IoStatus status = over(limits); status != IoStatus::ok) return {0, status, {}};
    if (const Io got = fill(limits); got.status != IoStatus::ok) return got;
  }
}

Io TlsTransport::write(std::string_view bytes, const Limits& limits) noexcept {
  const OpensslUse use;
  if (!use) return at_exit();
  std::size_t done = 0;
  while (done < bytes.size()) {
    // Checked before a record is made: a record that is not sent would block all later ones.
    if (limits.stop.stop_requested()) return {done, IoStatus::cancelled, {}};
    const std::size_t size = std::min(bytes.size() - done, record_size);
    ::ERR_clear_error();
    const int result = ::SSL_write(ssl_.get(), bytes.data() + done, static_cast<int>(size));
    if (result <= 0) {
      const Io failure = broken(::SSL_get_error(ssl_.get(), result));
      return {done, failure.status, failure.error};
    }
    if (const Io sent = flush(limits); sent.status != IoStatus::ok) return {done, sent.status, sent.error};
    done += size;
  }
  return {done, IoStatus::ok, {}};
}

Io TlsTransport::read(std::span<char> into, const Limits& limits) noexcept {
  const OpensslUse use;
  if (!use) return at_exit();
  for (bool filled = false;; filled = true) {
    ::ERR_clear_error();
    const int size = static_cast<int>(std::min<std::size_t>(into.size(), INT32_MAX));
    const int result = ::SSL_read(ssl_.get(), into.data(), size);
    if (result > 0) return {static_cast<std::size_t>(result), IoStatus::ok, {}};
    const int error = ::SSL_get_error(ssl_.get(), result);
    if (error != SSL_ERROR_WANT_READ) return broken(error);
    // OpenSSL may have something to send, such as the answer to a KeyUpdate, and the server may wait for it. If sending
    // fails, there may still be an alert to read that says why the server closed the connection.
    if (const Io sent = flush(limits); sent.status == IoStatus::cancelled) return sent;
    // A server that keeps sending records without data must not extend a call past its limits.
    if (const IoStatus status = over(limits); filled && status != IoStatus::ok) return {0, status, {}};
    if (const Io got = fill(limits); got.status != IoStatus::ok) return got;
  }
}

bool TlsTransport::quiet() noexcept {
  const OpensslUse use;
  if (!use) return false;
  for (;;) {
    // This also processes session tickets and key updates; the answers to them are sent with the next write.
    char byte{};
    ::ERR_clear_error();
    const int result = ::SSL_peek(ssl_.get(), &byte, 1);
    const int error = ::SSL_get_error(ssl_.get(), result);
    ::ERR_clear_error();
    if (result > 0 || error != SSL_ERROR_WANT_READ) return false;
    Chunk chunk;
    const Io got = socket_.read_now(chunk);
    // An incomplete record may be the start of data.
    if (got.status == IoStatus::timed_out) return ::SSL_has_pending(ssl_.get()) == 0;
    if (got.status != IoStatus::ok) return false;
    if (::BIO_write(in_, chunk, static_cast<int>(got.bytes)) != static_cast<int>(got.bytes)) return false;
  }
}

}  // namespace redlease::inline v0::detail
#endif
