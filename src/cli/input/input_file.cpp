#include "cli/input/input_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "redlease/detail/resp/tls_text.hpp"

namespace redlease::cli {
namespace {

constexpr std::size_t longest_line = 1 << 16, largest_file = 1 << 20;

// If the path names an open descriptor of this process, as /dev/stdin and /dev/fd/63 do, returns its number.
std::optional<int> descriptor_in(const std::string& given) {
  const std::string path = std::filesystem::path(given).lexically_normal();
  if (path == "/dev/stdin") return STDIN_FILENO;
  const std::array<std::string, 3> directories{"/dev/fd/", "/proc/self/fd/", fmt::format("/proc/{}/fd/", ::getpid())};
  for (const std::string& directory : directories) {
    if (!path.starts_with(directory)) continue;
    int number = 0;
    const char* const end = path.data() + path.size();
    const auto read = std::from_chars(path.data() + directory.size(), end, number);
    if (read.ec == std::errc{} && read.ptr == end) return number;
  }
  return std::nullopt;
}

// Opens the path for reading, without blocking if it is a FIFO that has no writer yet. A descriptor that is already
// open is duplicated instead, because opening it by its path fails for a socket and for another user's pipe.
int opened(const std::string& path) {
  const std::optional<int> descriptor = descriptor_in(path);
  if (!descriptor) return ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  // The user's command could read the secret again through this descriptor.
  if (*descriptor > STDERR_FILENO) ::fcntl(*descriptor, F_SETFD, FD_CLOEXEC);
  return ::fcntl(*descriptor, F_DUPFD_CLOEXEC, 0);
}

std::string system_message() { return std::generic_category().message(errno); }

// If the descriptor is a terminal, this class asks for a password, and keeps echo turned off until it is destroyed. If
// a signal ends this process meanwhile, the shell restores the terminal.
class PasswordPrompt {
 public:
  explicit PasswordPrompt(int descriptor) : descriptor_(descriptor), asked_(::tcgetattr(descriptor, &before_) == 0) {
    if (!asked_) return;
    termios unseen = before_;
    unseen.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    ::tcsetattr(descriptor_, TCSANOW, &unseen);
    put_error("Password for the server: ");
  }
  ~PasswordPrompt() {
    if (!asked_) return;
    ::tcsetattr(descriptor_, TCSANOW, &before_);
    put_error("\n");
  }
  PasswordPrompt(const PasswordPrompt&) = delete;
  PasswordPrompt& operator=(const PasswordPrompt&) = delete;

 private:
  const int descriptor_;
  termios before_{};
  const bool asked_;
};

}  // namespace

InputFile::InputFile(std::string path, Millis limit)
    : path_(std::move(path)), limit_(limit), end_(deadline_in(limit)), descriptor_(opened(path_)) {
  if (descriptor_ < 0) fail(system_message());
}

InputFile::~InputFile() { ::close(descriptor_); }

// Reads up to `size` bytes, and stores their number in `got`. Returns false at the end of the file.
bool InputFile::read(char* into, std::size_t size, std::size_t& got) {
  for (;;) {
    pollfd input{descriptor_, POLLIN, 0};
    // Another thread receives the signals, so they do not interrupt poll(). A short timeout lets us check for them.
    const bool ready = ::poll(&input, 1, 100) > 0;
    // A signal aborts the reading of a pipe, but not that of a regular file. After Ctrl-C the tool still releases its
    // lease, and may need the password from the file to do so.
    if (const int signal = StopOnSignal::pending(); signal != 0 && !can_be_read_again(path_))
      throw interrupted(signal, "while reading " + path_);
    if (LeaseClock::now() >= end_) fail("timed out after " + show(limit_));
    if (!ready) continue;
    const ssize_t n = ::read(descriptor_, into, size);
    if (n < 0 && errno != EINTR && errno != EAGAIN) fail(system_message());
    if (n < 0) continue;
    got = static_cast<std::size_t>(n);
    return n > 0;
  }
}

std::string InputFile::first_line() {
  const PasswordPrompt prompt(descriptor_);
  std::string line;
  std::size_t got = 0;
  char c = 0;
  while (read(&c, 1, got) && c != '\n') {
    if (line.size() == longest_line) fail("its first line is longer than 64 KiB");
    line += c;
  }
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

std::string InputFile::all() {
  std::string content;
  std::array<char, 4096> block{};
  std::size_t got = 0;
  while (read(block.data(), block.size(), got)) {
    if (content.size() > largest_file) fail("it is larger than 1 MiB");
    content.append(block.data(), got);
  }
  return content;
}

void InputFile::fail(const std::string& why) const {
  throw Failure(Exit::usage, "usage", fmt::format("{} could not be read: {}", path_, why));
}

bool can_be_read_again(const std::string& path) {
  struct stat status{};
  return !descriptor_in(path) && (::stat(path.c_str(), &status) != 0 || S_ISREG(status.st_mode));
}

bool looks_like_path(const std::string& text) { return descriptor_in(text) || detail::first_component_exists(text); }

std::string path_in_memory(const std::string& content) {
  const int descriptor = ::memfd_create("redlease", MFD_CLOEXEC);
  if (descriptor < 0 || ::write(descriptor, content.data(), content.size()) != static_cast<ssize_t>(content.size())) {
    throw Failure(Exit::unavailable, "system_error", "cannot create a file in memory: " + system_message());
  }
  return fmt::format("/proc/self/fd/{}", descriptor);
}

}  // namespace redlease::cli
