#pragma once
// The file into which `trace --output` writes its drawing, on the main thread.
#include <string>
#include <string_view>

namespace redlease::cli {

/// Writes a file completely or not at all, by writing a temporary file next to it and renaming that at the end. An
/// existing path that is not a regular file, such as a symbolic link, a device or a pipe, is written directly. Errors
/// are thrown as Failure with Exit::no_output.
class OutFile {
 public:
  /// Opens the file at once, so that an unwritable path is reported before any work.
  explicit OutFile(std::string path);
  ~OutFile();
  OutFile(const OutFile&) = delete;
  OutFile& operator=(const OutFile&) = delete;

  void finish(std::string_view content);

 private:
  [[noreturn]] void fail(int error) const;

  std::string path_;
  std::string temporary_path_;  // empty if there is no temporary file, as when path_ is written directly
  int descriptor_{-1};
};

}  // namespace redlease::cli
