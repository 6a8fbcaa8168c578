// g++ 12 would free `order` twice, so it must refuse to compile this.
#include <string>

#include "redlease/asio.hpp"

asio::awaitable<void> bill(redlease::AsioClient& leases, std::string order) {
  co_await leases.async_run(
      order, {}, [order]() -> asio::awaitable<void> { co_return; }, asio::use_awaitable);
}
