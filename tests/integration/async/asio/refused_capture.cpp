// This file must fail to compile with g++ 12, which would free the captured `order` twice. A test in CMakeLists.txt
// checks that the static assertion in async_run rejects it.
#include <string>

#include "redlease/asio.hpp"

asio::awaitable<void> bill(redlease::AsioClient& leases, std::string order) {
  co_await leases.async_run(
      order, {}, [order]() -> asio::awaitable<void> { co_return; }, asio::use_awaitable);
}
