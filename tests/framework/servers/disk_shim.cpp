// This library is loaded into servers with LD_PRELOAD, and simulates a slow disk. Whenever the server syncs an
// append-only file, the library writes the synced size to a file of the same name plus ".synced". A test can then
// simulate a power cut by discarding the rest.
//
// The servers may run with an older libc than the one that this is built with, so it calls only functions that every
// version has. That rules out fstat() and dlsym().
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <climits>
#include <cstdint>
#include <cstdio>
#include <string_view>

namespace {

// How long each sync takes. If a server replies before its sync has ended, the test has this long to cut the power.
constexpr useconds_t sync_micros = 5'000;

int note_sync(int fd) {
  std::array<char, 32> link{};
  std::array<char, PATH_MAX> path{};
  std::snprintf(link.data(), link.size(), "/proc/self/fd/%d", fd);
  if (::readlink(link.data(), path.data(), path.size() - 1) < 0) return -1;
  if (!std::string_view(path.data()).ends_with(".aof")) return 0;

  // Data that another thread appends during the sync must not count as synced, so we read the size first.
  const std::int64_t size = ::lseek(fd, 0, SEEK_END);
  ::usleep(sync_micros);

  std::array<char, PATH_MAX + 8> note_path{};
  std::snprintf(note_path.data(), note_path.size(), "%s.synced", path.data());
  const int note = ::open(note_path.data(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (note < 0) return -1;
  const bool is_noted = ::write(note, &size, sizeof size) == sizeof size;
  ::close(note);
  return is_noted ? 0 : -1;
}

}  // namespace

extern "C" {

[[gnu::visibility("default")]] int fsync(int fd) { return note_sync(fd); }
[[gnu::visibility("default")]] int fdatasync(int fd) { return note_sync(fd); }
}
