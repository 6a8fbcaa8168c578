// Tests that renewing and releasing a healthy lease allocate no memory, whether with operator new or with malloc.
#include <gtest/gtest.h>
#include <openssl/crypto.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <new>
#include <string>

#include "allocation_hook.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

extern "C" {
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): glibc's own names, which are not counted
void* __libc_malloc(std::size_t) noexcept;
void* __libc_realloc(void*, std::size_t) noexcept;
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
}

// OpenSSL allocates for each TLS record that it writes. We cannot change that, so we give OpenSSL an allocator that
// bypasses the count. It must be installed before redlease is initialized, as docs/limits.md says.
static int openssl_is_not_counted = 0;
static void replace_allocator_of_openssl() {
  openssl_is_not_counted = ::CRYPTO_set_mem_functions(
      [](std::size_t size, const char*, int) { return __libc_malloc(size); },
      [](void* memory, std::size_t size, const char*, int) { return __libc_realloc(memory, size); },
      [](void* memory, const char*, int) { std::free(memory); });
}
[[gnu::used, gnu::section(".preinit_array")]] static void (*before_all_libraries)() = replace_allocator_of_openssl;

namespace redlease::inline v0 {
namespace {

template <class Call>
std::uint64_t allocations_of(Call call) {
  const std::uint64_t before = testing_support::allocations();
  call();
  return testing_support::allocations() - before;
}

const LeaseOptions healthy_lease{.ttl = Millis(600'000), .op_timeout = Millis(20'000)};

// We use the longest allowed name, so that the tests would notice a buffer that is large enough only for short names.
const LeaseKey key(std::string(LeaseKey::max_size, 'k'));

void expect_none(Client& client, const std::string& when, const LeaseOptions& options = healthy_lease) {
  auto lease = client.try_acquire<Lease>(key, options).lease();
  ASSERT_TRUE(lease) << when;
  for (int i = 0; i < 3; ++i) {
    RenewOutcome renewed{};
    EXPECT_EQ(allocations_of([&] { renewed = lease->renew(); }), 0U) << "renewal " << i << ' ' << when;
    EXPECT_EQ(renewed, RenewOutcome::renewed) << lease->last_error().detail;
  }
  bool held = false;
  EXPECT_EQ(allocations_of([&] { held = lease->held() && lease->remaining() > Millis(0) && !lease->loss(); }), 0U);
  EXPECT_TRUE(held);
  ReleaseOutcome released{};
  EXPECT_EQ(allocations_of([&] { released = lease->release(); }), 0U) << "release " << when;
  EXPECT_EQ(released, ReleaseOutcome::released) << lease->last_error().detail;
}

// Acquires, renews and releases a lease once. This first cycle may allocate, because it loads the scripts and fills the
// pool of coroutine frames.
void warm_up(Client& client, const LeaseOptions& options = healthy_lease) {
  auto lease = client.try_acquire<Lease>("first", options).lease();
  ASSERT_TRUE(lease);
  ASSERT_EQ(lease->renew(), RenewOutcome::renewed);
  ASSERT_EQ(lease->release(), ReleaseOutcome::released);
}

void expect_none_ever(const std::string& url, const ClientOptions& options = {}) {
  Client client(url, options);
  warm_up(client);
  expect_none(client, "in the second cycle");
  for (int i = 0; i < 1'000; ++i) {
    auto lease = client.try_acquire<Lease>(key, healthy_lease).lease();
    ASSERT_TRUE(lease);
  }
  expect_none(client, "after a thousand cycles");
}

TEST(Allocation, AllocationsAreCounted) {
  EXPECT_EQ(allocations_of([] { std::make_unique<std::string>(100, 'x'); }), 2U);
  EXPECT_EQ(allocations_of([] {
              void* volatile memory = std::malloc(1);
              memory = std::realloc(memory, 1'000);  // NOLINT(bugprone-suspicious-realloc-usage)
              std::free(memory);
            }),
            2U);
  EXPECT_EQ(allocations_of([] {}), 0U);
}

TEST(Allocation, RenewAndReleaseDoNotAllocateOverUnixSocket) {
  const RedisServer server;
  expect_none_ever(server.unix_url());
}

TEST(Allocation, RenewAndReleaseDoNotAllocateOverTcp) {
  const RedisServer server;
  expect_none_ever(server.url());
}

TEST(Allocation, RenewAndReleaseDoNotAllocateInMemory) { expect_none_ever("memory:allocations"); }

TEST(Allocation, RenewAndReleaseDoNotAllocateWithMinHold) {
  const RedisServer server;
  LeaseOptions options = healthy_lease;
  options.min_hold = Millis(60'000);
  Client client(server.unix_url());
  warm_up(client, options);
  expect_none(client, "before the minimum is over", options);
}

TEST(Allocation, MetricsDoNotAllocate) {
  expect_none_ever("memory:counted", {.observer = std::make_shared<Metrics>()});
}

TEST(Allocation, RenewAndReleaseOverTlsAllocateOnlyInOpenSsl) {
  ASSERT_EQ(openssl_is_not_counted, 1);
  const testing_support::TlsRedisServer server;
  expect_none_ever(server.url(), server.options());
}

}  // namespace
}  // namespace redlease::inline v0
