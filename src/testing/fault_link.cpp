#include "fault_link.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <stdexcept>

namespace redlease::inline v0::detail {
namespace {

/// Reads all there is; false when the sender has closed.
template <class OnBytes>
bool drain(const TestFd& fd, OnBytes on_bytes) {
  std::array<char, 65536> bytes;
  while (true) {
    const ssize_t n = ::recv(fd.get(), bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (n == 0) return false;
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return errno == EAGAIN;
    on_bytes(std::string_view(bytes.data(), static_cast<std::size_t>(n)));
  }
}

void wait_for(std::vector<pollfd>& sockets, const TestFd& fd, bool readable, bool writable) {
  const int events = (readable ? POLLIN : 0) | (writable ? POLLOUT : 0);
  // Without an event it would be polled for its end alone, which stays true for ever.
  if (fd && events != 0) sockets.push_back({fd.get(), static_cast<short>(events), 0});
}

}  // namespace

FaultLink::FaultLink(TestFd client, const ServerAddress& target, const Faults& faults) : client_(std::move(client)) {
  set(faults);
  try {
    server_ = connect_to(target, Blocking::no);
  } catch (const std::runtime_error&) {
    down_.ended();
    cut();
  }
}

void FaultLink::set(const Faults& faults) {
  up_.faults = faults.up;
  down_.faults = faults.down;
  reset_ = faults.reset;
  cut_at_ = faults.cut_at;
}

void FaultLink::cut() {
  if (cut_) return;
  cut_ = true;
  // Unread bytes would turn the close into a RST.
  if (client_) drain(client_, [](std::string_view) {});
  if (client_ && reset_) {
    const linger at_once{1, 0};
    ::setsockopt(client_.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  }
  client_.close();
  if (server_) ::shutdown(server_.get(), SHUT_WR);
}

TestTime FaultLink::prepare(std::vector<pollfd>& sockets) const {
  if (cut_) {
    wait_for(sockets, server_, /*readable=*/true, /*writable=*/false);
    return TestTime::max();
  }
  wait_for(sockets, client_, !up_.has_ended(), down_.blocked());
  wait_for(sockets, server_, !down_.has_ended(), up_.blocked());
  return std::min(up_.next_due(), down_.next_due());
}

bool FaultLink::must_cut_at(std::string_view bytes) {
  if (cut_at_.empty()) return false;
  commands_.feed(bytes);
  bool found = false;
  while (const auto name = commands_.next()) found = found || std::ranges::find(cut_at_, *name) != cut_at_.end();
  return found;
}

void FaultLink::receive() {
  if (!down_.has_ended() && !drain(server_, [&](std::string_view bytes) { down_.arrived(bytes); })) down_.ended();
  bool refused = false;
  const auto up = [&](std::string_view bytes) {
    refused = refused || must_cut_at(bytes);
    if (!refused) up_.arrived(bytes);
  };
  if (!cut_ && !up_.has_ended() && !drain(client_, up)) up_.ended();
  if (refused) cut();
}

void FaultLink::pass_on_ends() {
  if (up_.take_end()) ::shutdown(server_.get(), SHUT_WR);
  if (down_.take_end()) cut();
}

void FaultLink::pump() {
  receive();
  if (!cut_) {
    up_.deliver(server_.get());
    down_.deliver(client_.get());
    const bool wanted = up_.faults.cut_after || down_.faults.cut_after;
    const bool up_reached = !up_.faults.cut_after || up_.cut_reached();
    const bool down_reached = !down_.faults.cut_after || down_.cut_reached();
    if (wanted && up_reached && down_reached) cut();
  }
  if (!cut_) pass_on_ends();
}

FaultProxy::Stats FaultLink::stats() const {
  return {up_.delivered_bytes(),
          down_.delivered_bytes(),
          up_.received_bytes(),
          down_.received_bytes(),
          !cut_ && !up_.has_ended() && !down_.has_ended(),
          down_.has_ended()};
}

}  // namespace redlease::inline v0::detail
