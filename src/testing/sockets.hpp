#pragma once
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace redlease::inline v0::detail {

class TestFd {
 public:
  TestFd() = default;
  explicit TestFd(int fd) : fd_(fd) {}
  TestFd(TestFd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  TestFd& operator=(TestFd&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~TestFd() { close(); }
  void close();
  int get() const { return fd_; }
  explicit operator bool() const { return fd_ >= 0; }

 private:
  int fd_{-1};
};

/// Where a server listens.
struct ServerAddress {
  ServerAddress() = default;
  /// Looks up the host. Prefers its IPv4 address, since servers listen there more often.
  /// Throws std::invalid_argument unless it is the URL of one server.
  ServerAddress(const std::string& url);

  std::string path;  ///< of a unix socket; if empty, the others count
  std::string host{"127.0.0.1"};
  std::uint16_t port{};
  std::string text() const;  ///< as in a URL
  std::string url() const;   ///< without login and database
};

/// `what` and what errno says.
[[noreturn]] void throw_errno(const std::string& what);

/// A port below those that the kernel gives to outgoing connections: nobody takes it by chance while its server is
/// down for a restart.
std::uint16_t free_port();

TestFd bind_to(const ServerAddress&);
TestFd listen_at(const ServerAddress&);

enum class Blocking : bool { no, yes };
TestFd connect_to(const ServerAddress&, Blocking = Blocking::yes);

/// Accepts without blocking; an empty fd if nobody waits.
TestFd accept_from(const TestFd& listener);

/// All of it, or std::runtime_error; never SIGPIPE.
void send_all(const TestFd&, std::string_view bytes);

}  // namespace redlease::inline v0::detail
