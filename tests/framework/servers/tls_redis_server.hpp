#pragma once
// Provides a server that accepts TLS connections, with a newly generated certificate for 127.0.0.1.
#include <cstdint>
#include <string>

#include "certificates.hpp"
#include "framework/test_kit.hpp"
#include "redlease/options.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::testing_support {

class TlsRedisServer {
 public:
  // Returns options with which a client trusts this server's certificate.
  ClientOptions options() const {
    ClientOptions options;
    options.tls.ca_file = certificate_.cert_file;
    return options;
  }
  static std::string url(std::uint16_t port) { return "rediss://127.0.0.1:" + std::to_string(port); }
  std::string url() const { return url(port_); }
  std::uint16_t port() const { return port_; }

 private:
  const TempDir dir_;
  const std::uint16_t port_{free_port()};
  // Each server's certificate has a different subject name, so that a client can trust several of them at once.
  const TestCertificate certificate_{dir_.path() + "/server",
                                     {.name = "port " + std::to_string(port_), .san = "IP:127.0.0.1"}};
  const RedisServer server_{{"tls-port " + std::to_string(port_), "tls-cert-file " + certificate_.cert_file,
                             "tls-key-file " + certificate_.key_file, "tls-ca-cert-file " + certificate_.cert_file,
                             "tls-auth-clients no"}};
};

}  // namespace redlease::testing_support
