#pragma once
// Reads the password and TLS files for the Context. Secrets often come through pipes, which can block and can be read
// only once. Any thread may create an InputFile, but must not share it with another.
#include <string>

#include "redlease/clock.hpp"

namespace redlease::cli {

/// A file that is named on the command line. It may be a regular file, a FIFO, or an open descriptor of this process,
/// such as /dev/stdin or the /dev/fd/63 that a shell passes for `<(command)`. The user's command does not inherit such
/// a descriptor, unless it is a standard stream.
///
/// Reading throws Failure if it takes longer than `limit`, if the first line exceeds 64 KiB or the whole file 1 MiB, or
/// if a signal arrives while a pipe is being read.
class InputFile {
 public:
  explicit InputFile(std::string path, Millis limit = Millis(60'000));
  ~InputFile();
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  /// Returns the first line without its line end. Leaves the rest in the pipe for the next reader. On a terminal
  /// (/dev/tty) it asks for a password and turns echo off.
  std::string first_line();
  std::string all();

 private:
  bool read(char* into, std::size_t size, std::size_t& got);
  [[noreturn]] void fail(const std::string& why) const;

  const std::string path_;
  const Millis limit_;
  const Deadline end_;
  const int descriptor_;
};

/// Whether this path gives the same content when it is opened later or by another process. False for pipes.
bool can_be_read_again(const std::string& path);

/// Whether the first component of the path exists, as /run does for /run/secrets/redis. If not, the text may be a
/// secret that was given in place of its file.
bool looks_like_path(const std::string& text);

/// Keeps the content in memory until this process ends. Returns a path under which this process can read it any number
/// of times. Throws Failure.
std::string path_in_memory(const std::string& content);

}  // namespace redlease::cli
