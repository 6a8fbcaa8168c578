// fenced_set() and fenced_get(): they check their arguments and pass the call to the Client's backend.
#include "redlease/fenced.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <stdexcept>

#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/lease/core.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

void check_fence(FencingToken fence) {
  if (fence > highest_fencing_token)
    throw std::invalid_argument("redlease: a fencing token is at most 2^53 - 2, as the servers' scripts count");
}

Result<std::optional<std::string>> read_fenced_value(const Client& client, std::string_view resource_key,
                                                     std::optional<FencingToken> fence) {
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string key = core->full_name(LeaseKey(resource_key).str());
  const Cancellation cancellation = core->call_cancellation();
  return core->run([&](Backend& backend) { return backend.fenced_get(key, fence, cancellation); });
}

}  // namespace

Result<Unit> fenced_set(const Client& client, std::string_view resource_key, std::string_view value,
                        FencingToken fence) {
  check_fence(fence);
  if (value.size() > max_value_size) {
    throw std::invalid_argument(
        fmt::format("redlease: fenced_set {}: a value may have at most 15 MiB, and this has {} bytes",
                    in_quotes(resource_key), value.size()));
  }
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string key = core->full_name(LeaseKey(resource_key).str());
  const Cancellation cancellation = core->call_cancellation();
  return core->run([&](Backend& backend) { return backend.fenced_set(key, value, fence, cancellation); })
      .transform_error(as_write_error);
}

Result<std::optional<std::string>> fenced_get(const Client& client, std::string_view resource_key, FencingToken fence) {
  check_fence(fence);
  return read_fenced_value(client, resource_key, fence);
}

Result<std::optional<std::string>> fenced_get(const Client& client, std::string_view resource_key) {
  return read_fenced_value(client, resource_key, std::nullopt);
}

}  // namespace redlease::inline v0
