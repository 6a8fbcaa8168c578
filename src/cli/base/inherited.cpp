#include "cli/base/inherited.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

namespace redlease::cli {
namespace {

void set(int signal, void (*handler)(int), struct sigaction& before) {
  struct sigaction action{};
  action.sa_handler = handler;
  ::sigaction(signal, &action, &before);
}

void unblock_all() noexcept {
  sigset_t none;
  sigemptyset(&none);
  ::pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

}  // namespace

Inherited::Inherited(int argc, char** argv)
    : arguments_(argv[0]),
      size_(argc > 0 ? static_cast<std::size_t>(argv[argc - 1] + std::strlen(argv[argc - 1]) + 1 - argv[0]) : 0) {
  unblock_all();
  set(SIGPIPE, SIG_IGN, pipe_);
  set(SIGCHLD, SIG_DFL, child_);
  // Fill any closed standard descriptors with /dev/null. It is opened read-only, so that writing still fails, and with
  // O_CLOEXEC, so that a command finds these descriptors closed, as the tool did.
  int descriptor = 0;
  do descriptor = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  while (descriptor >= 0 && descriptor <= STDERR_FILENO);
  if (descriptor >= 0) ::close(descriptor);
}

bool ignored(int signal) {
  struct sigaction action{};
  return ::sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

void Inherited::restore() const noexcept {
  ::sigaction(SIGPIPE, &pipe_, nullptr);
  ::sigaction(SIGCHLD, &child_, nullptr);
  unblock_all();
}

void Inherited::rename(const char* name) const noexcept {
  ::prctl(PR_SET_NAME, name);
  if (size_ == 0) return;
  std::memset(arguments_, 0, size_);
  std::memcpy(arguments_, name, std::min(size_ - 1, std::strlen(name)));
}

}  // namespace redlease::cli
