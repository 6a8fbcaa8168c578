// Client::read() and Client::write(). Each keeps a copy of the Client's handle, since an Observer may destroy the
// Client during the call.
#include <memory>
#include <stop_token>

#include "redlease/client.hpp"
#include "redlease/detail/data/guarded_call.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

template <class Holder>
Result<Replies> read_or_write(const Client& client, Use use, const Holder& holder, const Commands& commands,
                              const std::stop_token& stop) {
  const std::shared_ptr<Core> core = Core::of(client);
  return GuardedCall(*core, use, holder, commands).block(stop);
}

}  // namespace

Result<Replies> Client::read(const Commands& commands, const std::stop_token& stop) const {
  const std::shared_ptr<Core> core = core_;
  return GuardedCall(*core, commands).block(stop);
}

Result<Replies> Client::read(const Guard& guard, const Commands& commands, const std::stop_token& stop) const {
  return read_or_write(*this, {.is_write = false}, guard, commands, stop);
}

Result<Replies> Client::read(const Lease& lease, const Commands& commands, const std::stop_token& stop) const {
  return read_or_write(*this, {.is_write = false}, lease, commands, stop);
}

Result<Replies> Client::write(const Guard& guard, const Commands& commands, const std::stop_token& stop) const {
  return read_or_write(*this, {.is_write = true}, guard, commands, stop);
}

Result<Replies> Client::write(const Lease& lease, const Commands& commands, const std::stop_token& stop) const {
  return read_or_write(*this, {.is_write = true}, lease, commands, stop);
}

}  // namespace redlease::inline v0
