// A name server that denies a name or hangs while leases are kept. In an executable of its own, which brings its
// getaddrinfo.
#include <dlfcn.h>
#include <netdb.h>

#include "renewer_support.hpp"

namespace {

constexpr std::string_view server_name = "leases.test";

enum class NameServer { answers, denies, hangs };
std::atomic<NameServer> name_server{NameServer::answers};
std::atomic<int> asked{0}, answered{0};

void set(NameServer now) {
  name_server = now;
  name_server.notify_all();
}

}  // namespace

// Found before the C library's.
extern "C" int getaddrinfo(const char* __restrict node, const char* __restrict service,
                           const addrinfo* __restrict hints, addrinfo** __restrict found) {
  static const auto real = reinterpret_cast<decltype(&::getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  const bool literals_only = hints != nullptr && (hints->ai_flags & AI_NUMERICHOST) != 0;
  if (node == nullptr || node != server_name || literals_only) return real(node, service, hints, found);
  ++asked;
  name_server.wait(NameServer::hangs);
  ++answered;
  return name_server == NameServer::denies ? EAI_NONAME : real("127.0.0.1", service, hints, found);
}

namespace redlease {
namespace {

using namespace testing_support;

class DnsOutage : public KeptLease {
 protected:
  DnsOutage() { set(NameServer::answers); }
  ~DnsOutage() override {
    set(NameServer::answers);
    EXPECT_TRUE(eventually([] { return answered == asked; }));
  }
  std::string url() const { return "redis://" + std::string(server_name) + ':' + std::to_string(server.port()); }
  void cut_all() { (void)truth.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"}); }
};

TEST_F(DnsOutage, LeaseSurvivesDnsOutageWhileConnected) {
  constexpr Millis ttl = 600ms;
  unless_stalled(50ms, [&]() -> std::string {
    set(NameServer::answers);
    const int renewals = events->renewals;
    Client client(url(), {.observer = events});
    LeaseGuard guard = guarded(client, key, with_ttl(ttl));
    EXPECT_TRUE(eventually([&] { return events->renewals > renewals; }));  // the Renewer has its connection
    const int before = asked;
    set(NameServer::hangs);
    const std::string fault = renewed_for(guard, ttl, 3 * ttl);
    return fault.empty() && asked != before ? "the name server was asked" : fault;
  });
}

TEST_F(DnsOutage, LeaseSurvivesShortDnsOutageDuringReconnect) {
  constexpr Millis ttl = 1'500ms;
  for (const NameServer outage : {NameServer::denies, NameServer::hangs}) {
    SCOPED_TRACE(outage == NameServer::denies ? "denies" : "hangs");
    unless_stalled(50ms, [&]() -> std::string {
      Client client(url(), {.observer = events});
      LeaseGuard guard = guarded(client, key, with_ttl(ttl));
      pause_for(ttl / 2);  // renewed once
      set(outage);
      cut_all();
      const int before = asked;
      const std::string fault = renewed_for(guard, ttl, ttl / 2);
      EXPECT_GT(asked, before) << "the test cut nothing";
      set(NameServer::answers);
      return fault.empty() ? renewed_for(guard, ttl, 2 * ttl) : fault;
    });
  }
}

TEST_F(DnsOutage, LongDnsOutageLosesLeaseOnTimeAndClientRecovers) {
  constexpr Millis ttl = 900ms;
  unless_stalled(30ms, [&]() -> std::string {
    Client client(url(), {.observer = events});
    LossRecorder loss;
    LeaseOptions options = with_ttl(ttl);
    options.on_lost = loss.recorder();
    LeaseGuard guard = guarded(client, key, options);
    pause_for(ttl / 2);
    set(NameServer::denies);
    cut_all();
    StopTime stop(guard.stop_token());
    EXPECT_TRUE(eventually([&] { return loss.times == 1; }, 5 * ttl));
    const Deadline deadline = guard.deadline();
    std::string fault = fault_of("the stop", stop.at(), deadline);
    if (fault.empty()) fault = fault_of("on_lost", loss.at, deadline);
    EXPECT_EQ(guard.loss(), LossCause::deadline);

    // Whoever asks meanwhile is told in time, and that nothing was sent.
    const Stopwatch watch;
    const AcquireResult refused = client.try_acquire("another", {.ttl = ttl, .op_timeout = 100ms});
    if (fault.empty() && watch.elapsed_ms() > 250ms) fault = "a try took " + in_ms(watch.elapsed_ms());
    EXPECT_NE(error_of(refused).detail.find(server_name), std::string::npos) << error_of(refused).detail;

    const int withdrawn = events->withdrawn;
    set(NameServer::answers);
    EXPECT_TRUE(eventually([&] { return client.try_acquire("another", {.ttl = 30s}).lease().has_value(); }));
    EXPECT_TRUE(eventually([&] { return events->withdrawn > withdrawn; })) << "the lost lease was never given back";
    EXPECT_FALSE(truth.exists(key));
    return fault;
  });
}

}  // namespace
}  // namespace redlease
