#include "cli/view/out_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"

namespace redlease::cli {

OutFile::OutFile(std::string path) : path_(std::move(path)) {
  // With SIGXFSZ ignored, a file size limit (ulimit -f) is a normal error of write().
  std::signal(SIGXFSZ, SIG_IGN);
  struct stat there{};
  const bool exists = ::lstat(path_.c_str(), &there) == 0;
  if (exists && !S_ISREG(there.st_mode)) {
    // Only the kernel may follow a symbolic link. It can refuse a link that another user has planted in a directory
    // such as /tmp (fs.protected_symlinks), and with O_CREAT also such a pipe (fs.protected_fifos).
    //
    // With O_NONBLOCK, opening a pipe that has no reader fails instead of hanging.
    descriptor_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0666);
    if (descriptor_ >= 0) ::fcntl(descriptor_, F_SETFL, O_WRONLY);
  } else {
    temporary_path_ = path_ + ".XXXXXX";
    descriptor_ = ::mkostemp(temporary_path_.data(), O_CLOEXEC);
    const mode_t mask = ::umask(0);
    ::umask(mask);
    if (descriptor_ < 0) {
      temporary_path_.clear();
    } else {
      // Another user must not make our file writable for everybody, by planting one with that mode.
      const mode_t allowed = exists && there.st_uid == ::geteuid() ? 0777 : 0666 & ~mask;
      ::fchmod(descriptor_, exists ? there.st_mode & allowed : allowed);
    }
  }
  if (descriptor_ < 0) fail(errno);
}

OutFile::~OutFile() {
  if (descriptor_ >= 0) ::close(descriptor_);
  if (!temporary_path_.empty()) ::unlink(temporary_path_.c_str());
}

void OutFile::finish(std::string_view content) {
  // The target of a link is emptied only now, so that it keeps its content if the trace fails.
  struct stat file{};
  if (::fstat(descriptor_, &file) != 0) fail(errno);
  if (S_ISREG(file.st_mode) && ::ftruncate(descriptor_, 0) != 0) fail(errno);
  if (const int error = write_all(descriptor_, content, path_)) fail(error);
  // Some file systems report a full disk only at fsync() or close(), so check both before replacing the file.
  if (!temporary_path_.empty() && ::fsync(descriptor_) != 0) fail(errno);
  if (::close(std::exchange(descriptor_, -1)) != 0) fail(errno);
  if (!temporary_path_.empty() && ::rename(temporary_path_.c_str(), path_.c_str()) != 0) fail(errno);
  temporary_path_.clear();
}

void OutFile::fail(int error) const {
  throw Failure(Exit::no_output, "no_output",
                fmt::format("could not write {}: {}{}", path_, std::generic_category().message(error),
                            temporary_path_.empty() ? "" : "; the file was not changed"));
}

}  // namespace redlease::cli
