#include "cli/view/live_screen.hpp"

#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <string_view>

#include "cli/base/sleep.hpp"

namespace redlease::cli {
namespace {

// These escape sequences switch to a cleared alternate screen with a hidden cursor, and back to the normal screen.
constexpr std::string_view enter = "\x1b[?1049h\x1b[?25l\x1b[H\x1b[2J";
constexpr std::string_view leave = "\x1b[?25h\x1b[?1049l";

// Writes to stdout in a way that is safe in a signal handler. Errors are ignored, as they mean that the terminal is
// gone.
void write_to_terminal(std::string_view text) noexcept {
  while (!text.empty()) {
    const ssize_t n = ::write(STDOUT_FILENO, text.data(), text.size());
    if (n < 0 && errno != EINTR) return;
    if (n > 0) text.remove_prefix(static_cast<std::size_t>(n));
  }
}

// The terminal's settings from before read_single_keys() changed them. They are global because the signal handler must
// restore them.
termios line_mode{};
constinit std::atomic<bool> line_mode_saved{false};

// Whether this process is in the foreground of its terminal. A background job would be stopped if it read from the
// terminal or changed its settings.
bool owns_input() noexcept { return ::tcgetpgrp(STDIN_FILENO) == ::getpgrp(); }

// Switches off line editing and echo. Returns false if stdin is not a terminal that this process may read now.
bool read_single_keys() noexcept {
  termios mode{};
  if (!owns_input() || ::tcgetattr(STDIN_FILENO, &mode) != 0) return false;
  if ((mode.c_lflag & ICANON) == 0) return true;
  if (!line_mode_saved) {
    line_mode = mode;
    line_mode_saved = true;
  }
  mode.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  mode.c_cc[VMIN] = 0;  // makes read() return at once if no key was pressed
  mode.c_cc[VTIME] = 0;
  return ::tcsetattr(STDIN_FILENO, TCSANOW, &mode) == 0;
}

void restore_line_mode() noexcept {
  if (line_mode_saved && owns_input()) ::tcsetattr(STDIN_FILENO, TCSANOW, &line_mode);
}

// Reads keys until `over` is stopped, and stops `quit` when the user presses q. The terminal's mode is set again in
// every iteration, because the shell resets it while the tool is suspended or in the background.
void wait_for_quit_key(const std::stop_token& over, std::stop_source quit) {
  constexpr int round_ms = 50;
  while (!over.stop_requested()) {
    pollfd input{STDIN_FILENO, POLLIN, 0};
    const bool is_terminal_ready = read_single_keys();
    if (is_terminal_ready && ::poll(&input, 1, round_ms) <= 0) continue;
    char key = 0;
    ssize_t bytes_read = 0;
    if (owns_input()) bytes_read = ::read(STDIN_FILENO, &key, 1);
    if (bytes_read != 1) sleep_until(deadline_in(Millis(round_ms)), over);
    if (key == 'q' || key == 'Q') quit.request_stop();
  }
}

void handle_suspension(struct sigaction* before);

// The signal handler for Ctrl-Z, which restores the normal screen while the process is suspended. It may call only
// async-signal-safe functions.
void suspend(int) {
  const int error = errno;
  restore_line_mode();
  write_to_terminal(leave);
  // SA_RESETHAND has restored the signal's default action, so this call suspends the process until it is resumed.
  ::raise(SIGTSTP);
  handle_suspension(nullptr);
  write_to_terminal(enter);
  errno = error;
}

void handle_suspension(struct sigaction* before) {
  struct sigaction action{};
  action.sa_handler = suspend;
  action.sa_flags = static_cast<int>(SA_RESTART | SA_RESETHAND | SA_NODEFER);
  ::sigaction(SIGTSTP, &action, before);
}

}  // namespace

LiveScreen::LiveScreen(std::stop_source quit) : key_reader_(wait_for_quit_key, std::move(quit)) {
  handle_suspension(&before_);
  write_to_terminal(enter);
}

LiveScreen::~LiveScreen() {
  key_reader_.request_stop();
  key_reader_.join();
  restore_line_mode();
  ::sigaction(SIGTSTP, &before_, nullptr);
  write_to_terminal(leave);
}

void LiveScreen::draw(const std::vector<std::string>& lines) {
  std::string frame = "\x1b[H";
  for (std::size_t i = 0; i < lines.size(); ++i) frame += (i > 0 ? "\r\n" : "") + lines[i] + "\x1b[K";
  print(frame + "\x1b[J");
}

}  // namespace redlease::cli
