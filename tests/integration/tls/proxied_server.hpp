#pragma once
#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <utility>

#include "framework/servers/certificates.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::testing_support {

// A server with TLS, behind a proxy that counts and delays its connections.
struct ProxiedServer {
  ProxiedServer(const TestCertificate& certificate, RedisServerOptions options)
      : server(with_tls(certificate, std::move(options))) {}

  RedisServerOptions with_tls(const TestCertificate& certificate, RedisServerOptions options) const {
    options.config.insert(
        options.config.end(),
        {fmt::format("tls-port {}", port), "tls-cert-file " + certificate.cert_file,
         "tls-key-file " + certificate.key_file, "tls-ca-cert-file " + certificate.cert_file, "tls-auth-clients no"});
    return options;
  }

  const std::uint16_t port{free_port()};
  FaultProxy proxy{fmt::format("rediss://127.0.0.1:{}", port)};
  RedisServer server;
};

inline RedisServerOptions sentinel_of(std::uint16_t port) {
  return {.config = {fmt::format("sentinel monitor mymaster 127.0.0.1 {} 9", port), "tls-replication yes"},
          .arguments = {"--sentinel"}};
}

inline std::string url_of(const ProxiedServer& sentinel) {
  return fmt::format("rediss+sentinel://127.0.0.1:{}/mymaster", sentinel.proxy.port());
}

}  // namespace redlease::testing_support
