#include "redlease/detail/io/system.hpp"

#include <bit>

#include <array>
#include <chrono>
#include <utility>

#include "redlease/detail/base/immortal.hpp"
#include "redlease/detail/io/resolve.hpp"
#include "redlease/detail/os/entropy.hpp"

namespace redlease::inline v0::detail {
namespace {

class SocketStream final : public Stream {
 public:
  explicit SocketStream(OwnedFd fd) noexcept : fd_(std::move(fd)) {}
  int descriptor() const noexcept override { return fd_.get(); }
  std::error_code connect_error() noexcept override { return detail::connect_error(fd_.get()); }
  Transfer send(std::string_view bytes) noexcept override { return send_some(fd_.get(), bytes); }
  Transfer receive(std::span<char> buffer) noexcept override { return receive_some(fd_.get(), buffer); }
  void shutdown() const noexcept override { ::shutdown(fd_.get(), SHUT_RDWR); }

 private:
  OwnedFd fd_;
};

class RealSystem final : public System {
 public:
  Deadline now() noexcept override { return LeaseClock::now(); }

  std::uint32_t random_seed() noexcept override {
    std::array<unsigned char, sizeof(std::uint32_t)> bytes{};
    (void)read_entropy(bytes);  // only for jitter; OwnerToken::generate() reports a failure
    return std::bit_cast<std::uint32_t>(bytes);
  }

  Task<Result<Resolved>> resolve(Loop& loop, const std::string& host, std::uint16_t port,
                                 const Cancellation& cancellation) override {
    return detail::resolve(loop, host, port, cancellation);
  }

  std::unique_ptr<Stream> connect(const SocketAddress& address, std::error_code& error) override {
    OwnedFd fd = open_socket(address, error);
    if (!error) error = start_connect(fd.get(), address);
    return error ? nullptr : std::make_unique<SocketStream>(std::move(fd));
  }

  void poll(std::span<pollfd> polled, LeaseClock::duration timeout) noexcept override {
    constexpr std::chrono::microseconds timer_slack{50};  // the kernel sleeps no shorter
    (void)poll_for(polled, timeout < timer_slack ? LeaseClock::duration::zero() : timeout);
  }
};

}  // namespace

System& System::real() noexcept { return const_cast<RealSystem&>(immortal<RealSystem>()); }  // it has no state

}  // namespace redlease::inline v0::detail
