#include "redlease/detail/resp/address_order.hpp"

#include <algorithm>
#include <cstring>

#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/process_wide.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_failed_addresses = 256;

struct FailedAddresses {
  Mutex mutex;
  std::vector<SocketAddress> addresses REDLEASE_GUARDED_BY(mutex);  // the most recently noted address is last
};

bool is_same_address(const SocketAddress& one, const SocketAddress& other) noexcept {
  return one.size == other.size && std::memcmp(&one.storage, &other.storage, one.size) == 0;
}

}  // namespace

void note_failed_address(const ChosenAddress& chosen) {
  if (chosen.choices < 2) return;
  auto& failed = process_wide<FailedAddresses>();
  const MutexLock lock(failed.mutex);
  std::erase_if(failed.addresses, [&](const SocketAddress& each) { return is_same_address(each, chosen.address); });
  if (failed.addresses.size() == max_failed_addresses) failed.addresses.erase(failed.addresses.begin());
  failed.addresses.push_back(chosen.address);
}

void forget_failed_address(const ChosenAddress& chosen) {
  if (chosen.choices < 2) return;
  auto& failed = process_wide<FailedAddresses>();
  const MutexLock lock(failed.mutex);
  std::erase_if(failed.addresses, [&](const SocketAddress& each) { return is_same_address(each, chosen.address); });
}

void put_failed_addresses_last(std::vector<SocketAddress>& addresses) {
  if (addresses.size() < 2) return;
  auto& failed = process_wide<FailedAddresses>();
  const MutexLock lock(failed.mutex);
  for (const SocketAddress& address : failed.addresses) {
    const auto has_failed = [&](const SocketAddress& each) { return is_same_address(each, address); };
    const auto found = std::ranges::find_if(addresses, has_failed);
    if (found != addresses.end()) std::rotate(found, found + 1, addresses.end());
  }
}

}  // namespace redlease::inline v0::detail
