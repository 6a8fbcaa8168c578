#include "cli/base/output.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <system_error>

#include "cli/base/exit_code.hpp"
#include "cli/base/stop_on_signal.hpp"

namespace redlease::cli {

namespace {

constexpr std::string_view tool_prefix = "redlease: ";

bool is_set(const char* variable) {
  const char* value = std::getenv(variable);
  return value != nullptr && *value != '\0';
}

// Waits up to `limit_ms` until PIPE_BUF bytes can be written without blocking, and returns whether they can. A blocking
// write to a reader that has stopped would keep the tool from reacting to signals.
bool wait_until_writable(int descriptor, int limit_ms) noexcept {
  pollfd of{descriptor, POLLOUT, 0};
  return ::poll(&of, 1, limit_ms) > 0;
}

winsize size_of(int descriptor) {
  winsize size{};
  if (::ioctl(descriptor, TIOCGWINSZ, &size) != 0) return {};
  return size;
}

int ansi_code(Tint tint) {
  switch (tint) {
    case Tint::good: return 32;  // green
    case Tint::bad: return 31;   // red
    case Tint::warn: return 33;  // yellow
    case Tint::faint: return 2;
    case Tint::plain: break;
  }
  return 0;
}

}  // namespace

int write_all(int descriptor, std::string_view text, std::string_view name) {
  while (!text.empty()) {
    if (!wait_until_writable(descriptor, 100)) {
      if (const int signal = StopOnSignal::pending())
        throw interrupted(signal, fmt::format("while blocked writing to {}", name));
      continue;
    }
    const ssize_t n = ::write(descriptor, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF));
    if (n >= 0) {
      text.remove_prefix(static_cast<std::size_t>(n));
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

void print(std::string_view text) {
  const int error = write_all(STDOUT_FILENO, text, "standard output");
  if (error == 0) return;
  throw Failure(Exit::no_output, error == EPIPE ? "no_reader" : "no_output",
                fmt::format("could not write to standard output: {}", std::generic_category().message(error)));
}

int run_while_read(const std::function<int()>& command) {
  try {
    return command();
  } catch (const Failure& failure) {
    if (failure.code == "no_reader") return number(Exit::ok);
    throw;
  }
}

std::string_view without_tool_prefix(std::string_view text) noexcept {
  return text.starts_with(tool_prefix) ? text.substr(tool_prefix.size()) : text;
}

void print_error(std::string_view text) {
  std::string lines(tool_prefix);
  for (;;) {
    const auto end = text.find('\n');
    lines += printable(text.substr(0, end)) + "\n";
    if (end == text.npos) break;
    text.remove_prefix(end + 1);
  }
  put_error(lines);
}

void put_error(std::string_view text) noexcept {
  while (!text.empty() && wait_until_writable(STDERR_FILENO, 1'000)) {
    const ssize_t n = ::write(STDERR_FILENO, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF));
    if (n < 0 && errno != EINTR) return;
    if (n > 0) text.remove_prefix(static_cast<std::size_t>(n));
  }
}

Screen::Screen(int descriptor) : terminal(::isatty(descriptor) == 1), descriptor_(descriptor) {
  const char* term = std::getenv("TERM");
  movable = terminal && term != nullptr && std::string_view(term) != "dumb";
  colours = movable && !is_set("NO_COLOR");
}

std::string Screen::tinted(Tint tint, std::string_view text) const {
  if (!colours || tint == Tint::plain) return std::string(text);
  return fmt::format("\x1b[{}m{}\x1b[0m", ansi_code(tint), text);
}

int Screen::columns() const {
  const int n = size_of(descriptor_).ws_col;
  return n > 0 ? n : 80;
}

int Screen::rows() const {
  const int n = size_of(descriptor_).ws_row;
  return n > 0 ? n : 24;
}

}  // namespace redlease::cli
