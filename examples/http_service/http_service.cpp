// An HTTP service on one thread, which reserves seats alongside any number of replicas. Usage: http_service [PORT]
//   PUT /SHOW/ID   reserves as many seats as the body says, at most once for this ID
//   GET /SHOW      returns the show's status page
#include <boost/asio.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <print>
#include <ranges>
#include <redlease/boost_asio.hpp>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "box_office.hpp"

using asio::use_awaitable;
using asio::ip::tcp;
using namespace std::chrono_literals;

namespace {

using Request = http::request<http::string_body>;

// Shows and ids go into keys and hash tags, so they must be short and have no braces.
bool is_name(const std::string& text) {
  return !text.empty() && text.size() <= 64 &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
}

asio::awaitable<Answer> handle(const redlease::AsioClient& redis, const Request& request) try {
  const std::string_view target = request.target();
  const auto path = target | std::views::split('/') | std::ranges::to<std::vector<std::string>>();
  const bool has_show = path.size() >= 2 && path[0].empty() && is_name(path[1]);
  if (request.method() == http::verb::get && has_show && path.size() == 2)
    co_return co_await status_page(redis, path[1]);
  if (request.method() != http::verb::put || !has_show || path.size() != 3 || !is_name(path[2]))
    co_return Answer{http::status::bad_request, "use GET /SHOW or PUT /SHOW/ID"};

  const std::string& body = request.body();
  int seats = 0;
  const char* const end = std::from_chars(body.data(), body.data() + body.size(), seats).ptr;
  if (end != body.data() + body.size() || seats < 1)
    co_return Answer{http::status::bad_request, "the body must be a number of seats"};
  co_return co_await reserve(redis, path[1], path[2], seats);
} catch (const std::exception& error) {  // The data is damaged, as when the number of free seats is no number.
  std::println(stderr, "{}", error.what());
  co_return Answer{http::status::internal_server_error, "internal error"};
}

// Serves one request and then closes the connection. A network error ends only this coroutine.
asio::awaitable<void> serve(const redlease::AsioClient& redis, tcp::socket socket) {
  boost::beast::tcp_stream stream{std::move(socket)};
  boost::beast::flat_buffer buffer;
  Request request;
  stream.expires_after(10s);
  co_await http::async_read(stream, buffer, request, use_awaitable);

  const Answer answer = co_await handle(redis, request);
  http::response<http::string_body> response{answer.status, request.version(), answer.text + '\n'};
  response.set(http::field::content_type, "text/plain; charset=utf-8");
  response.keep_alive(false);
  response.prepare_payload();
  stream.expires_after(10s);
  co_await http::async_write(stream, response, use_awaitable);
}

asio::awaitable<void> accept_all(const redlease::AsioClient& redis, tcp::acceptor& acceptor) {
  while (acceptor.is_open()) {
    boost::system::error_code error;
    tcp::socket socket = co_await acceptor.async_accept(asio::redirect_error(use_awaitable, error));
    if (error) {
      // The process may be out of file descriptors, so do not retry at once.
      asio::steady_timer pause{acceptor.get_executor(), 100ms};
      co_await pause.async_wait(use_awaitable);
    } else {
      asio::co_spawn(acceptor.get_executor(), serve(redis, std::move(socket)), asio::detached);
    }
  }
}

}  // namespace

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  // Declare the Client first, so that it is destroyed last. Its destructor waits for releases that are still queued.
  // Without a retry_timeout, an outage could keep a request waiting for 30 s.
  const redlease::Client client{url, {.retry_timeout = 3s}};
  asio::io_context io;
  const redlease::AsioClient redis{client, io};

  const auto port = static_cast<asio::ip::port_type>(argc > 1 ? std::stoi(argv[1]) : 8080);
  tcp::acceptor acceptor{io, {asio::ip::address_v4::loopback(), port}};
  asio::signal_set signals{io, SIGINT, SIGTERM};
  signals.async_wait([&](boost::system::error_code, int) { acceptor.close(); });
  asio::co_spawn(io, accept_all(redis, acceptor), asio::detached);
  std::println("listening on port {}", acceptor.local_endpoint().port());
  io.run();  // returns after a signal, when the accepted requests have their responses
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // The URL or an argument is invalid, or the port is in use.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
