#pragma once
// TlsStream encrypts the traffic of a Connection with OpenSSL. start_tls() creates it, and the Connection then uses it
// like a plain socket, under the lock of its event loop.
#include <openssl/ssl.h>

#include <memory>

#include "redlease/detail/io/system.hpp"

namespace redlease::inline v0::detail {

// The category of OpenSSL's errors. Their values are packed as ERR_get_error returns them.
const std::error_category& tls_category();

// Returns the oldest error in OpenSSL's error queue for this thread. It also clears the queue, since other users of
// OpenSSL expect it to be empty.
std::error_code take_openssl_error();

struct OpensslFree {
  void operator()(SSL* p) const;
  void operator()(SSL_CTX* p) const;
  void operator()(BIO* p) const;
};
using TlsSession = std::unique_ptr<SSL, OpensslFree>;

// Runs TLS over another stream. OpenSSL reads and writes only memory buffers, and this class moves the bytes between
// those and the socket.
class TlsStream final : public Stream {
 public:
  TlsStream(std::unique_ptr<Stream> socket, TlsSession session) noexcept
      : socket_(std::move(socket)),
        ssl_(std::move(session)),
        in_(::SSL_get_rbio(ssl_.get())),
        out_(::SSL_get_wbio(ssl_.get())) {}

  // Continues the handshake. After would_block, wait for `events` and call it again.
  Transfer handshake(short& events) noexcept;
  // Whether the server has sent anything at all.
  bool has_received() const noexcept { return received_; }
  // X509_V_OK, or why the server's certificate was refused.
  long verdict() const noexcept { return ::SSL_get_verify_result(ssl_.get()); }
  // The server's certificate, even if it was refused. Null if the handshake did not get that far.
  const X509* server_certificate() const noexcept { return sk_X509_value(::SSL_get0_verified_chain(ssl_.get()), 0); }

  int descriptor() const noexcept override { return socket_->descriptor(); }
  // Reports bytes as sent only when their whole TLS record has been sent, since the server cannot decrypt part of a
  // record.
  Transfer send(std::string_view bytes) noexcept override;
  Transfer receive(std::span<char> buffer) noexcept override;
  bool has_buffered_input() const noexcept override { return buffered_; }
  void shutdown() const noexcept override { socket_->shutdown(); }

 private:
  Transfer flush() noexcept;
  Transfer fill() noexcept;
  Transfer outcome(int result) noexcept;

  const std::unique_ptr<Stream> socket_;
  TlsSession ssl_;
  BIO* in_;                 // encrypted bytes that were received from the socket
  BIO* out_;                // encrypted bytes that are to be sent to the socket
  std::size_t flushed_{0};  // how many bytes of out_ the kernel has taken
  std::size_t pending_{0};  // how many of the caller's bytes are encrypted in out_, but not yet reported as sent
  // The position in out_ at which the TLS record with the pending_ bytes ends. A TLS alert may follow that record.
  std::size_t record_end_{0};
  bool received_{false}, buffered_{false};
};

}  // namespace redlease::inline v0::detail
