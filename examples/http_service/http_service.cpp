// An HTTP service on one thread. POST /ship/42 ships order 42 under a lease, so requests for one order take turns,
// whichever replica gets them. Usage: http_service [PORT [MILLISECONDS_OF_WORK]]
#include <boost/asio.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <print>
#include <redlease/boost_asio.hpp>
#include <stdexcept>
#include <string>
#include <utility>

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::use_awaitable;
using asio::ip::tcp;
using namespace std::chrono_literals;

namespace {

using Request = http::request<http::empty_body>;

struct Service {
  redlease::AsioClient leases;
  redlease::Millis work_time;
};

asio::awaitable<void> sleep_for(redlease::Millis duration) {
  const auto executor = co_await asio::this_coro::executor;
  asio::steady_timer timer{executor, duration};
  co_await timer.async_wait(use_awaitable);
}

asio::awaitable<void> ship(const Service& service, const std::string& order, const redlease::AsyncGuard& lease) {
  std::println("shipping {}, fence {}", order, lease.fencing_token());
  // Your work goes here. Pass the fence to whatever it writes to. If the lease is lost, co_await throws.
  co_await sleep_for(service.work_time);
  std::println("shipped {}", order);
}

asio::awaitable<http::status> handle(const Service& service, const Request& request) {
  if (request.method() != http::verb::post || !request.target().starts_with("/ship/"))
    co_return http::status::not_found;
  const std::string order{request.target().substr(6)};
  // Accept only one spelling of each order number, because "042" and "42" would get different leases.
  const bool digits = order.find_first_not_of("0123456789") == std::string::npos;
  if (!digits || order.empty() || order.size() > 18 || order.front() == '0') co_return http::status::bad_request;

  const auto work = [&](const redlease::AsyncGuard& lease) { return ship(service, order, lease); };
  try {
    co_await service.leases.async_run("order:" + order, {.ttl = 10s, .wait = 5s}, work, use_awaitable);
    co_return http::status::ok;
  } catch (const redlease::AcquireError& error) {  // The lease was not acquired, so the work did not run.
    std::println(stderr, "{}", error.what());
    const bool busy = error.outcome() == redlease::AcquireOutcome::busy;
    co_return busy ? http::status::conflict : http::status::service_unavailable;
  } catch (const std::exception& error) {  // The lease was lost or the work has thrown, so it may be partly done.
    std::println(stderr, "{}", error.what());
    co_return http::status::internal_server_error;
  }
}

// Serves one request and then closes the connection. A network error ends only this coroutine.
asio::awaitable<void> serve(const Service& service, tcp::socket socket) {
  boost::beast::tcp_stream stream{std::move(socket)};
  boost::beast::flat_buffer buffer;
  Request request;
  stream.expires_after(10s);
  co_await http::async_read(stream, buffer, request, use_awaitable);

  const http::status status = co_await handle(service, request);
  http::response<http::empty_body> response{status, request.version()};
  response.keep_alive(false);
  response.prepare_payload();
  stream.expires_after(10s);
  co_await http::async_write(stream, response, use_awaitable);
}

asio::awaitable<void> accept_all(const Service& service, tcp::acceptor& acceptor) {
  while (acceptor.is_open()) {
    boost::system::error_code error;
    tcp::socket socket = co_await acceptor.async_accept(asio::redirect_error(use_awaitable, error));
    if (error) {
      co_await sleep_for(100ms);  // The process may be out of file descriptors, so do not retry at once.
    } else {
      asio::co_spawn(acceptor.get_executor(), serve(service, std::move(socket)), asio::detached);
    }
  }
}

}  // namespace

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  // Declare the Client first, so that it is destroyed last. Its destructor waits for releases that are still queued.
  redlease::Client redis{url};
  asio::io_context io;
  const Service service{{redis, io}, redlease::Millis(argc > 2 ? std::stoi(argv[2]) : 500)};

  const auto port = static_cast<asio::ip::port_type>(argc > 1 ? std::stoi(argv[1]) : 8080);
  tcp::acceptor acceptor{io, {asio::ip::address_v4::loopback(), port}};
  asio::signal_set signals{io, SIGINT, SIGTERM};
  signals.async_wait([&](boost::system::error_code, int) { acceptor.close(); });
  asio::co_spawn(io, accept_all(service, acceptor), asio::detached);
  std::println("listening on port {}", acceptor.local_endpoint().port());
  io.run();  // returns after a signal, when the accepted requests have their responses
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // The URL or an argument is invalid, or the port is in use.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
