#include "cli/process/witness.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <fstream>
#include <string>

#include "cli/process/helper_process.hpp"

namespace redlease::cli {
namespace {

constexpr std::array interruptions{SIGINT, SIGQUIT, SIGTERM};

// Blocks until one of those signals arrives. It does not read the signal, so that the tool still finds it pending.
void wait_for_interruption() noexcept {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : interruptions) sigaddset(&signals, signal);
  pollfd pending{::signalfd(-1, &signals, 0), POLLIN, 0};
  ::poll(&pending, 1, -1);
}

}  // namespace

Witness::Witness(const Inherited& inherited, pid_t group) {
  const pid_t tool = ::getpid();
  process_ = ::fork();
  if (process_ == 0) {
    // The tool has several threads, so only async-signal-safe functions may be called here.
    block_all_signals();
    close_from(0);
    inherited.rename("lease-witness");
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (::getppid() == tool) {
      wait_for_interruption();
      ::kill(tool, SIGCHLD);
      ::pause();
    }
    ::_exit(0);
  }
  if (process_ > 0) ::setpgid(process_, group);
}

Witness::~Witness() {
  if (process_ > 0) kill_and_reap(process_);
}

// The kernel marks a signal as pending in the whole group before any member can die of it. So this reports it as soon
// as the signal's effects can be seen, which would not be so if the witness had to run and report it.
int Witness::interruption() const {
  std::ifstream status(fmt::format("/proc/{}/status", process_));
  for (std::string word; status >> word;) {
    if (word != "ShdPnd:") continue;
    std::uint64_t pending = 0;
    status >> std::hex >> pending;
    for (const int signal : interruptions) {
      if (((pending >> (signal - 1)) & 1) != 0) return signal;
    }
    break;
  }
  return 0;
}

}  // namespace redlease::cli
