#include "redlease/fenced.hpp"

#include <stdexcept>

#include "core.hpp"

namespace redlease::inline v0 {
using namespace detail;

Result<Fenced> fenced_set(Client& client, std::string_view resource_key, std::string_view value, FencingToken fence) {
  if (fence > highest_fencing_token) {
    throw std::invalid_argument("redlease: a fencing token is at most 2^53 - 2, as the servers' scripts count");
  }
  const std::shared_ptr<Core> core = LeaseMaker::core(client);
  return core->store->fenced_set(full_name(*core, LeaseKey(resource_key).str()), value, fence, core->call_limits());
}

}  // namespace redlease::inline v0
