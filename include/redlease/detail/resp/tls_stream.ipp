#include "redlease/detail/base/tls_support.hpp"
#ifndef REDLEASE_NO_TLS
#include "redlease/detail/resp/tls_stream.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <string>
#include <utility>

#include "redlease/detail/base/immortal.hpp"
#include "redlease/detail/resp/openssl_use.hpp"

namespace redlease::inline v0::detail {
namespace {

// The most data in one TLS record. A Chunk holds such a record and its overhead, so one recv usually reads a whole
// reply.
constexpr std::size_t record_size = 16'384;
using Chunk = char[record_size + 512];

constexpr int openssl_is_gone = -1;

class TlsCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "tls"; }
  std::string message(int packed) const override {
    const OpensslUse use;
    if (packed == openssl_is_gone || !use) return std::string(OpensslUse::why_unusable());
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

Transfer failed_without_openssl() noexcept { return {Transfer::Status::failed, 0, {openssl_is_gone, tls_category()}}; }

}  // namespace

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
void OpensslFree::operator()(SSL_CTX* p) const {
  if (const OpensslUse use; use) ::SSL_CTX_free(p);
}
void OpensslFree::operator()(BIO* p) const { ::BIO_free(p); }

Transfer TlsStream::flush() noexcept {
  char* data = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(out_, &data));
  while (flushed_ < size) {
    const Transfer sent = socket_->send({data + flushed_, size - flushed_});
    if (sent.status != Transfer::Status::ok) return sent;
    flushed_ += sent.bytes;
  }
  if (flushed_ > 0) (void)BIO_reset(out_);
  flushed_ = 0;
  return {};
}

Transfer TlsStream::fill() noexcept {
  Chunk chunk;
  const Transfer received = socket_->receive(chunk);
  if (received.status != Transfer::Status::ok) return received;
  received_ = true;
  const int size = static_cast<int>(received.bytes);
  if (::BIO_write(in_, chunk, size) != size) return {Transfer::Status::failed, 0, take_openssl_error()};
  return {};
}

// Converts the return value of SSL_read, SSL_write or SSL_do_handshake to a Transfer.
Transfer TlsStream::outcome(int result) noexcept {
  if (result > 0) return {Transfer::Status::ok, static_cast<std::size_t>(result)};
  const int reason = ::SSL_get_error(ssl_.get(), result);
  if (reason == SSL_ERROR_WANT_READ) return {Transfer::Status::would_block};
  const std::error_code error = take_openssl_error();
  if (reason == SSL_ERROR_ZERO_RETURN) return {Transfer::Status::closed};
  return {Transfer::Status::failed, 0, error};
}

Transfer TlsStream::handshake(short& events) noexcept {
  const OpensslUse use;
  if (!use) return failed_without_openssl();
  const Transfer received = fill();
  ::ERR_clear_error();
  const Transfer step = outcome(::SSL_do_handshake(ssl_.get()));
  // Flush even if the handshake has failed. That sends our TLS alert, so that the server's log shows the reason.
  const Transfer sent = flush();
  events = sent.status == Transfer::Status::would_block ? POLLOUT : POLLIN;
  if (step.status == Transfer::Status::ok) return sent;
  if (step.status != Transfer::Status::would_block) return step;
  if (sent.status != Transfer::Status::ok) return sent;
  return received.status == Transfer::Status::ok ? step : received;
}

Transfer TlsStream::send(std::string_view bytes) noexcept {
  const OpensslUse use;
  if (!use) return failed_without_openssl();
  if (pending_ == 0) {
    ::ERR_clear_error();
    const Transfer encrypted =
        outcome(::SSL_write(ssl_.get(), bytes.data(), static_cast<int>(std::min(bytes.size(), record_size))));
    if (encrypted.status != Transfer::Status::ok) return encrypted;
    pending_ = encrypted.bytes;
    record_end_ = ::BIO_ctrl_pending(out_);
  }
  const Transfer sent = flush();
  if (sent.status != Transfer::Status::ok && flushed_ < record_end_) return sent;
  return {Transfer::Status::ok, std::exchange(pending_, 0)};
}

Transfer TlsStream::receive(std::span<char> buffer) noexcept {
  const OpensslUse use;
  if (!use) return failed_without_openssl();
  const Transfer received = buffered_ ? Transfer{} : fill();
  // Decrypt even if the socket has failed, because a TLS alert that was received earlier may say why.
  ::ERR_clear_error();
  const Transfer decrypted = outcome(::SSL_read(ssl_.get(), buffer.data(), static_cast<int>(buffer.size())));
  buffered_ = ::SSL_pending(ssl_.get()) > 0 || ::BIO_ctrl_pending(in_) > 0;
  // Reading can produce output, such as the answer to a KeyUpdate, for which the server may be waiting. But if a record
  // is partly sent, leave the flush to send(), which must report that record's bytes as sent.
  if (pending_ == 0) (void)flush();
  const bool starved = decrypted.status == Transfer::Status::would_block && received.status != Transfer::Status::ok;
  return starved ? received : decrypted;
}

}  // namespace redlease::inline v0::detail
#endif
