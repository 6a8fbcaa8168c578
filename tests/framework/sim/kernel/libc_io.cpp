// Replaces libc's functions for sockets, eventfd and poll with simulated ones.
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstdarg>
#include <cstring>
#include <utility>

#include "libc.hpp"
#include "stream_socket.hpp"

namespace redlease::sim::kernel {
namespace {

constexpr int first_descriptor = 1 << 20;  // descriptors below this number are real, not simulated
// Threads that poll any real descriptor wait on the address of this object. Pipes are not simulated, because the
// sanitizers open them through libc but then use them with direct system calls.
constexpr char real_descriptors{};

struct File {
  Channel channel() const { return socket ? static_cast<Channel>(socket.get()) : this; }
  int poll_events() const { return socket ? socket->poll_events() : POLLOUT | (counter > 0 ? POLLIN : 0); }

  std::shared_ptr<StreamSocket> socket;  // null if the file is an eventfd
  bool nonblocking;
  std::uint64_t counter{0};
};

std::vector<std::shared_ptr<File>>& files() {
  static auto* const table = new std::vector<std::shared_ptr<File>>;
  return *table;
}

std::shared_ptr<File>& file_of(int fd) { return files().at(static_cast<std::size_t>(fd - first_descriptor)); }

// Creates a descriptor with the lowest free number, as Linux does. So a bug that uses a closed descriptor hits another
// file, as it would in reality.
int add_file(std::shared_ptr<StreamSocket> socket, bool nonblocking) {
  auto slot = std::find(files().begin(), files().end(), nullptr);
  if (slot == files().end()) slot = files().emplace(slot);
  *slot = std::make_shared<File>(File{std::move(socket), nonblocking});
  return first_descriptor + static_cast<int>(slot - files().begin());
}

// Calls `attempt` with the descriptor's file, and reports the result as libc does. If the file is in blocking mode and
// the result is -EAGAIN, it waits and tries again.
template <class Attempt>
auto on_file(int fd, int flags, Attempt attempt) {
  using Number = std::invoke_result_t<Attempt, File&>;
  scheduler->step();
  const std::shared_ptr<File> file = file_of(fd);
  if (!file) return with_errno<Number>(-EBADF);
  while (true) {
    const Number result = attempt(*file);
    if (result != -EAGAIN || file->nonblocking || (flags & MSG_DONTWAIT) != 0) return with_errno(result);
    scheduler->wait("blocking I/O", file->channel());
  }
}

// Like on_file(), but for calls that need a socket. All sockets are simulated, so a real descriptor gets ENOTSOCK.
template <class Attempt>
auto on_socket(int fd, Attempt attempt, int flags = 0) {
  if (fd < first_descriptor) return with_errno<std::invoke_result_t<Attempt, StreamSocket&>>(-ENOTSOCK);
  return on_file(fd, flags, [&](File& file) { return file.socket ? attempt(*file.socket) : -ENOTSOCK; });
}

Address to_address(const sockaddr* any) {
  if (any->sa_family == AF_UNIX) return {.name = reinterpret_cast<const sockaddr_un*>(any)->sun_path, .is_unix = true};
  char ip[INET6_ADDRSTRLEN];
  if (any->sa_family == AF_INET6) {
    const auto* const v6 = reinterpret_cast<const sockaddr_in6*>(any);
    return {::inet_ntop(AF_INET6, &v6->sin6_addr, ip, sizeof ip), ntohs(v6->sin6_port)};
  }
  const auto* const v4 = reinterpret_cast<const sockaddr_in*>(any);
  return {::inet_ntop(AF_INET, &v4->sin_addr, ip, sizeof ip), ntohs(v4->sin_port)};
}

int copy_address(const Address& address, sockaddr* out, socklen_t* size) {
  const auto copy = [&](const auto& value) {
    std::memcpy(out, &value, std::min<std::size_t>(*size, sizeof value));
    *size = sizeof value;
    return 0;
  };
  sockaddr_in v4{AF_INET, htons(address.port), {}, {}};
  if (::inet_pton(AF_INET, address.name.c_str(), &v4.sin_addr) == 1) return copy(v4);
  sockaddr_in6 v6{AF_INET6, htons(address.port), {}, {}, {}};
  if (::inet_pton(AF_INET6, address.name.c_str(), &v6.sin6_addr) == 1) return copy(v6);
  return copy(sa_family_t{AF_UNIX});
}

// Sets `entry.revents`, and returns the channel that is woken when those events may have changed.
Channel poll_one(pollfd& entry) {
  if (entry.fd < first_descriptor) {
    entry.revents = 0;
    if (entry.fd >= 0) REDLEASE_REAL(poll)(&entry, 1, 0);
    return &real_descriptors;
  }
  const File* const file = file_of(entry.fd).get();
  entry.revents =
      static_cast<short>(file != nullptr ? file->poll_events() & (entry.events | POLLERR | POLLHUP) : POLLNVAL);
  return file != nullptr ? file->channel() : nullptr;
}

}  // namespace

extern "C" {

int socket(int, int type, int) noexcept {
  if (scheduler == nullptr || scheduler->current().is_killed()) return with_errno(-EPERM);
  return add_file(StreamSocket::open(Host::current()), (type & SOCK_NONBLOCK) != 0);
}

int eventfd(unsigned value, int flags) noexcept {
  const int fd = add_file(nullptr, (flags & EFD_NONBLOCK) != 0);
  file_of(fd)->counter = value;
  return fd;
}

int close(int fd) {
  if (fd < first_descriptor) return REDLEASE_REAL(close)(fd);
  return on_file(fd, 0, [&](File& file) {
    if (file.socket) file.socket->close();
    file_of(fd).reset();
    return 0;
  });
}

int fcntl(int fd, int command, ...) {
  std::va_list arguments;
  va_start(arguments, command);
  const long argument = va_arg(arguments, long);
  va_end(arguments);
  if (fd < first_descriptor) return REDLEASE_REAL(fcntl)(fd, command, argument);
  return on_file(fd, 0, [&](File& file) {
    if (command == F_SETFL) file.nonblocking = (argument & O_NONBLOCK) != 0;
    return command == F_GETFL && file.nonblocking ? O_NONBLOCK : 0;
  });
}

int bind(int fd, const sockaddr* address, socklen_t) noexcept {
  return on_socket(fd, [&](StreamSocket& self) { return self.bind(to_address(address)); });
}

int listen(int fd, int max_backlog) noexcept {
  return on_socket(fd, [&](StreamSocket& self) {
    self.listen(max_backlog);
    return 0;
  });
}

int accept4(int fd, sockaddr* address, socklen_t* size, int flags) {
  return on_socket(fd, [&](StreamSocket& self) {
    const auto accepted = self.accept();
    if (accepted && address != nullptr) copy_address(accepted->remote(), address, size);
    return accepted ? add_file(accepted, (flags & SOCK_NONBLOCK) != 0) : -EAGAIN;
  });
}

int connect(int fd, const sockaddr* address, socklen_t) {
  return on_socket(fd, [&](StreamSocket& self) {
    self.connect(to_address(address));
    if (file_of(fd)->nonblocking && address->sa_family != AF_UNIX) return -EINPROGRESS;
    while (self.poll_events() == 0) scheduler->wait("connect", &self);
    return -self.take_error();
  });
}

int shutdown(int fd, int how) noexcept {
  return on_socket(fd, [&](StreamSocket& self) {
    self.shutdown(how);
    return 0;
  });
}

int getsockname(int fd, sockaddr* address, socklen_t* size) noexcept {
  return on_socket(fd, [&](StreamSocket& self) { return copy_address(self.local(), address, size); });
}

int getpeername(int fd, sockaddr* address, socklen_t* size) noexcept {
  return on_socket(fd, [&](StreamSocket& self) { return copy_address(self.remote(), address, size); });
}

int setsockopt(int fd, int level, int option, const void* value, socklen_t) noexcept {
  return on_socket(fd, [&](StreamSocket& self) {
    if (level != SOL_SOCKET || option != SO_LINGER || self.local().is_unix) return 0;
    const auto* const setting = static_cast<const linger*>(value);
    self.reset_on_close = setting->l_onoff != 0 && setting->l_linger == 0;
    return 0;
  });
}

int getsockopt(int fd, int level, int option, void* value, socklen_t*) noexcept {
  return on_socket(fd, [&](StreamSocket& self) {
    if (level != SOL_SOCKET || option != SO_ERROR) return -ENOPROTOOPT;
    *static_cast<int*>(value) = self.take_error();
    return 0;
  });
}

ssize_t send(int fd, const void* bytes, std::size_t size, int flags) {
  const auto attempt = [&](StreamSocket& self) { return self.write({static_cast<const char*>(bytes), size}); };
  return on_socket(fd, attempt, flags);
}

ssize_t recv(int fd, void* buffer, std::size_t size, int flags) {
  const bool peek = (flags & MSG_PEEK) != 0;
  const auto attempt = [&](StreamSocket& self) { return self.read({static_cast<char*>(buffer), size}, peek); };
  return on_socket(fd, attempt, flags);
}

ssize_t write(int fd, const void* bytes, std::size_t size) {
  if (fd < first_descriptor) {
    if (scheduler != nullptr && fd > STDERR_FILENO) scheduler->wake_all(&real_descriptors);
    return REDLEASE_REAL(write)(fd, bytes, size);
  }
  return on_file(fd, 0, [&](File& file) -> ssize_t {
    if (file.socket) return file.socket->write({static_cast<const char*>(bytes), size});
    file.counter += *static_cast<const std::uint64_t*>(bytes);
    scheduler->wake_all(file.channel());
    return sizeof file.counter;
  });
}

ssize_t read(int fd, void* buffer, std::size_t size) {
  if (fd < first_descriptor) return REDLEASE_REAL(read)(fd, buffer, size);
  return on_file(fd, 0, [&](File& file) -> ssize_t {
    if (file.socket) return file.socket->read({static_cast<char*>(buffer), size}, false);
    if (file.counter == 0) return -EAGAIN;
    *static_cast<std::uint64_t*>(buffer) = std::exchange(file.counter, 0);
    return sizeof file.counter;
  });
}

int ppoll(pollfd* entries, nfds_t count, const timespec* timeout, const sigset_t* signals) {
  // If nothing is ready, even a poll with a zero timeout waits this long, so that a busy loop needs fewer iterations.
  constexpr std::chrono::microseconds min_timeout{10};
  if (scheduler == nullptr) return REDLEASE_REAL(ppoll)(entries, count, timeout, signals);
  scheduler->step();
  const Duration deadline = std::max(deadline_after(timeout), now() + min_timeout);
  std::vector<Channel> channels(count);
  while (true) {
    int ready = 0;
    for (nfds_t i = 0; i < count; ++i) {
      channels[i] = poll_one(entries[i]);
      if (entries[i].revents != 0) ++ready;
    }
    if (ready > 0 || now() >= deadline) return ready;
    scheduler->wait("poll", channels, deadline);
  }
}

int poll(pollfd* entries, nfds_t count, int millis) {
  const timespec timeout{millis / 1'000, millis % 1'000 * 1'000'000L};
  return ::ppoll(entries, count, millis < 0 ? nullptr : &timeout, nullptr);
}

// Code that is compiled with _FORTIFY_SOURCE calls these variants instead of read, recv, poll and ppoll.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
ssize_t __read_chk(int fd, void* buffer, std::size_t size, std::size_t) { return ::read(fd, buffer, size); }
ssize_t __recv_chk(int fd, void* buffer, std::size_t size, std::size_t, int flags) {
  return ::recv(fd, buffer, size, flags);
}
int __poll_chk(pollfd* entries, nfds_t count, int millis, std::size_t) { return ::poll(entries, count, millis); }
int __ppoll_chk(pollfd* entries, nfds_t count, const timespec* timeout, const sigset_t* signals, std::size_t) {
  return ::ppoll(entries, count, timeout, signals);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

}  // extern "C"
}  // namespace redlease::sim::kernel
