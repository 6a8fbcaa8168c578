#pragma once
#include <openssl/ssl.h>

#include <memory>

#include "tcp.hpp"

namespace redlease::inline v0::detail {

// OpenSSL frees its state at exit, while our threads and the program's static objects may still run. Hold one of these
// around calls into OpenSSL: exit() waits for it. If it is false, the process is exiting and a call would crash.
class OpensslUse {
 public:
  OpensslUse() noexcept;
  OpensslUse(const OpensslUse&) = delete;
  OpensslUse& operator=(const OpensslUse&) = delete;
  ~OpensslUse();
  explicit operator bool() const noexcept { return usable_; }

 private:
  bool usable_{false};
};

// The category of OpenSSL's errors. Their values are packed as ERR_get_error returns them.
const std::error_category& tls_category();

// Returns the oldest error and clears the thread's error queue, since other users of OpenSSL expect it to be empty.
std::error_code take_openssl_error();

struct OpensslFree {
  void operator()(SSL* p) const;
  void operator()(SSL_CTX* p) const;
  void operator()(BIO* p) const;
};
using TlsSession = std::unique_ptr<SSL, OpensslFree>;

// TLS over a socket. OpenSSL reads and writes only memory buffers; this class does the socket I/O.
class TlsTransport final : public Transport {
 public:
  TlsTransport(OwnedFd fd, TlsSession session) noexcept
      : socket_(std::move(fd)),
        ssl_(std::move(session)),
        in_(::SSL_get_rbio(ssl_.get())),
        out_(::SSL_get_wbio(ssl_.get())) {}

  // The caller holds an OpensslUse.
  Io handshake(const Limits&) noexcept;
  // Whether the server has sent anything at all.
  bool heard() const noexcept { return heard_; }
  // X509_V_OK, or why the server's certificate was refused.
  long verdict() const noexcept { return ::SSL_get_verify_result(ssl_.get()); }

  Io write(std::string_view bytes, const Limits&) noexcept override;
  Io read(std::span<char> into, const Limits&) noexcept override;
  bool quiet() noexcept override;
  int descriptor() const noexcept override { return socket_.descriptor(); }

 private:
  Io flush(const Limits&) noexcept;
  Io fill(const Limits&) noexcept;
  Io broken(int ssl_error) noexcept;

  SocketTransport socket_;
  TlsSession ssl_;
  BIO* in_;                 // received from the socket, encrypted
  BIO* out_;                // to be sent to the socket, encrypted
  std::size_t flushed_{0};  // how many bytes of out_ the kernel has taken
  bool heard_{false};
};

}  // namespace redlease::inline v0::detail
