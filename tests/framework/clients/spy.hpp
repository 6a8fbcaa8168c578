#pragma once
#include <atomic>
#include <functional>
#include <string_view>

#include "redlease/client.hpp"

namespace redlease::testing_support {

// Calls a test's hooks before and after each "acquire", "renew" and "release" that a Client sends to its backend. The
// hooks run under the lock of one of the Client's loops, so they must not call that Client.
struct Spy {
  // Returns a Client whose requests call the hooks. It must be destroyed before this Spy.
  Client client(std::string_view url, const ClientOptions& = {});

  std::function<void(std::string_view verb)> before{[](std::string_view) {}}, after{[](std::string_view) {}};
  // As long as this is set, each renewal is held back before it is sent. The Client's other requests go on meanwhile.
  std::atomic<bool> stalls_renewals{false};
  std::atomic<Deadline> limit{};  // the deadline of the latest request
};

}  // namespace redlease::testing_support
