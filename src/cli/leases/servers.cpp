#include "cli/leases/servers.hpp"

#include "cli/base/exit_code.hpp"
#include "redlease/detail/backend/blocking.hpp"
#include "redlease/detail/resp/credential_cache.hpp"
#include "redlease/detail/resp/tls_loader.hpp"

namespace redlease::cli {
namespace {

constexpr Millis cluster_timeout{5'000};

}  // namespace

detail::ServerConfig server_config(const Context& context) {
  context.require_server();
  detail::ServerConfig server = detail::parse_server(server_urls(context.url_with_login()).front());
  const ClientOptions options = context.client_options();
  server.client_name = options.name;
  detail::set_up_tls({&server, 1}, options.tls);
  if (options.credentials && !server.password) {
    // A process has one password file, so all its connections share one cache.
    static const auto cache = std::make_shared<detail::CredentialCache>(options.credentials);
    server.credential_cache = cache;
  }
  return server;
}

std::vector<std::unique_ptr<const Context>> all_servers(const Context& context) {
  if (!context.on_cluster()) return context.members();
  // server_config() loads the TLS files, so the timeout must begin after it.
  const detail::ServerConfig seeds = server_config(context);
  const auto primaries = detail::cluster_primaries(seeds, {deadline_in(context.timeout(cluster_timeout)), {}});
  if (!primaries.has_value()) throw failure(primaries.error());
  std::vector<std::unique_ptr<const Context>> nodes;
  for (const Endpoint& primary : primaries.value()) nodes.push_back(context.node(primary));
  return nodes;
}

}  // namespace redlease::cli
