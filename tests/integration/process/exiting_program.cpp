// A program that acquires a lease and exits, for exit_test.cpp. A forked child of the test cannot take its place,
// because that child cannot return from main(), and its globals and OpenSSL are initialized already.
//
// usage: exiting_program URL CA_FILE NAME
//
// NAME is the lease's name. The words in it also choose where the Client and the guard are kept, and how the program
// exits.
#include <openssl/ssl.h>

#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "framework/clients/event_loop.hpp"
#include "redlease/redlease.hpp"

namespace {

using namespace redlease;
using namespace std::chrono_literals;

// The global guard is defined first, so that it is destroyed after the global Client.
std::optional<LeaseGuard> global_guard;
std::unique_ptr<Client> global_client;
Client* volatile leaked_client = nullptr;

// Like many logging libraries, this observer creates a static object on first use. It aborts the program if it is
// called after exit() has destroyed that object.
class ObserverWithStaticState final : public Observer {
 public:
  void on_event(const Event&) noexcept override {
    static constinit bool is_destroyed = false;
    struct State {
      ~State() { is_destroyed = true; }
    };
    static const State state;
    if (is_destroyed) std::abort();
  }
};

}  // namespace

// Some cases deliberately never destroy their Client, whose threads are then not joined. ThreadSanitizer must not
// report that as a leak.
extern "C" const char* __tsan_default_options() { return "report_thread_leaks=0"; }  // NOLINT: the sanitizer's name

int main(int count, char** words) {
  if (count != 4) return 2;
  const std::string url = words[1];
  const std::string name = words[3];
  const auto name_has = [&](std::string_view part) { return name.find(part) != name.npos; };

  if (name_has("own OpenSSL")) ::OPENSSL_init_ssl(OPENSSL_INIT_LOAD_SSL_STRINGS, nullptr);
  ClientOptions options;
  options.tls.ca_file = words[2];
  if (name_has("observer")) options.observer = {std::make_shared<ObserverWithStaticState>()};

  std::optional<Client> local_client;
  const Client* client = nullptr;
  if (name_has("global Client")) {
    global_client = std::make_unique<Client>(url, options);
    client = global_client.get();
  } else if (name_has("static Client")) {
    static const Client static_client(url, options);
    client = &static_client;
  } else if (name_has("leaked Client")) {
    leaked_client = new Client(url, options);
    client = leaked_client;
  } else {
    client = &local_client.emplace(url, options);
  }

  std::optional<LeaseGuard> guard;
  if (name_has("asynchronous")) {
    guard.emplace(testing_support::AsyncCaller(*client).hold(name, {.ttl = 10min, .op_timeout = 20s}));
  } else {
    guard = client->acquire(name, {.ttl = 10min, .op_timeout = 20s, .await_release = name_has("awaited")});
  }
  if (name_has("global guard")) global_guard.swap(guard);
  guard.reset();

  if (name_has("exit")) std::exit(0);
  return 0;
}
