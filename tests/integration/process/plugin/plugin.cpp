// A plug-in that links redlease. loading_test.cpp loads it, calls these functions, and unloads it.
#include <chrono>
#include <exception>
#include <memory>
#include <string>

#include "redlease/redlease.hpp"

namespace {

const redlease::LeaseOptions lasting{.ttl = std::chrono::minutes(10), .op_timeout = std::chrono::seconds(20)};

// This Client is kept between calls, so it normally still exists when the plug-in is unloaded.
std::unique_ptr<redlease::Client> client;
std::string client_url;

}  // namespace

extern "C" [[gnu::visibility("default")]] int plugin_runs_under_a_lease(const char* url, const char* key) noexcept {
  try {
    if (client_url != url) client = std::make_unique<redlease::Client>(client_url = url);
    redlease::LeaseGuard guard(*client, key, lasting);
    guard.ensure_held();
    return guard.release() == redlease::ReleaseOutcome::released ? 1 : 0;
  } catch (const std::exception&) {
    return -1;
  }
}

extern "C" [[gnu::visibility("default")]] void plugin_destroys_its_client() noexcept {
  client.reset();
  client_url.clear();
}

// Queues two releases in the background. That of the local guard is queued when this function returns, and that of the
// static guard when the plug-in is unloaded.
extern "C" [[gnu::visibility("default")]] void plugin_queues_releases(const char* url) {
  redlease::LeaseOptions queued = lasting;
  queued.await_release = false;
  client = std::make_unique<redlease::Client>(url);
  static const redlease::LeaseGuard guard(*client, "static", queued);
  const redlease::LeaseGuard local(*client, "local", queued);
}
