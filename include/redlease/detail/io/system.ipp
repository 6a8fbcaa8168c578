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
  // NOLINTNEXTLINE(clang-analyzer-unix.StdCLibraryFunctions): without a descriptor, the call harmlessly fails
  void shutdown() const noexcept override { ::shutdown(fd_.get(), SHUT_RDWR); }

 private:
  OwnedFd fd_;
};

class RealSystem final : public System {
 public:
  Deadline now() noexcept override { return LeaseClock::now(); }

  std::uint32_t random_seed() noexcept override {
    std::array<unsigned char, sizeof(std::uint32_t)> bytes{};
    // A failure is ignored, because the seed is only used for jitter. Owner tokens do need good randomness, and
    // OwnerToken::generate() reports it if the kernel has none.
    (void)read_entropy(bytes);
    return std::bit_cast<std::uint32_t>(bytes);
  }

  Task<Result<Resolved>> resolve(Loop& loop, const std::string& host, std::uint16_t port,
                                 const Cancellation& cancellation) override {
    return detail::resolve(loop, host, port, cancellation);
  }

  std::unique_ptr<Stream> connect(const SocketAddress& address, std::error_code& error) override {
    OwnedFd fd = open_socket(address, error);
    if (!error) error = start_connect(fd.get(), address);
    if (error) return nullptr;
    return std::make_unique<SocketStream>(std::move(fd));
  }

  void poll(std::span<pollfd> polled, LeaseClock::duration timeout) noexcept override {
    // The kernel may extend any sleep by this much, so a shorter timeout is better met by not sleeping at all.
    constexpr std::chrono::microseconds timer_slack{50};
    (void)poll_for(polled, timeout < timer_slack ? LeaseClock::duration::zero() : timeout);
  }
};

}  // namespace

// The const_cast is harmless, because RealSystem has no state that could be modified.
System& System::real() noexcept { return const_cast<RealSystem&>(immortal<RealSystem>()); }

}  // namespace redlease::inline v0::detail
