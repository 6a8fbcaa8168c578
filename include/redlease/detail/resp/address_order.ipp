#include "redlease/detail/resp/address_order.hpp"

#include <algorithm>
#include <cstring>

#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/process_wide.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_known_replicas = 256;

struct KnownReplicas {
  Mutex mutex;
  std::vector<SocketAddress> addresses REDLEASE_GUARDED_BY(mutex);  // the most recently noted address is last
};

bool is_same_address(const SocketAddress& one, const SocketAddress& other) noexcept {
  return one.size == other.size && std::memcmp(&one.storage, &other.storage, one.size) == 0;
}

}  // namespace

void note_replica(const ChosenAddress& chosen) {
  if (chosen.choices < 2) return;
  auto& replicas = process_wide<KnownReplicas>();
  const MutexLock lock(replicas.mutex);
  std::erase_if(replicas.addresses, [&](const SocketAddress& each) { return is_same_address(each, chosen.address); });
  if (replicas.addresses.size() == max_known_replicas) replicas.addresses.erase(replicas.addresses.begin());
  replicas.addresses.push_back(chosen.address);
}

void put_replicas_last(std::vector<SocketAddress>& addresses) {
  if (addresses.size() < 2) return;
  auto& replicas = process_wide<KnownReplicas>();
  const MutexLock lock(replicas.mutex);
  for (const SocketAddress& replica : replicas.addresses) {
    const auto is_replica = [&](const SocketAddress& each) { return is_same_address(each, replica); };
    const auto found = std::ranges::find_if(addresses, is_replica);
    if (found != addresses.end()) std::rotate(found, found + 1, addresses.end());
  }
}

}  // namespace redlease::inline v0::detail
