#pragma once
// Full-screen output for the live table of `watch`. The main thread draws, and a thread that the LiveScreen starts
// reads the keyboard.
#include <csignal>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "cli/base/output.hpp"

namespace redlease::cli {

/// Switches the terminal to its alternate screen, as an editor does, and reads keys without echo. The terminal is
/// restored by the destructor, and also while the tool is suspended with Ctrl-Z. Only one LiveScreen may exist at a
/// time.
class LiveScreen {
 public:
  /// Requests a stop from `quit` when the user presses q.
  explicit LiveScreen(std::stop_source quit);
  ~LiveScreen();
  LiveScreen(const LiveScreen&) = delete;
  LiveScreen& operator=(const LiveScreen&) = delete;

  /// Draws all lines in one write, to avoid flicker. No line may be wider than the screen.
  static void draw(const std::vector<std::string>& lines);

 private:
  struct sigaction before_{};
  std::jthread key_reader_;
};

}  // namespace redlease::cli
