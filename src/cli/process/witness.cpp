#include "cli/process/witness.hpp"

#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <fstream>
#include <string>

#include "cli/process/helper_process.hpp"

namespace redlease::cli {

Witness::Witness(const Inherited& inherited, pid_t group) {
  const pid_t tool = ::getpid();
  process_ = ::fork();
  if (process_ == 0) {
    // The tool has several threads, so only async-signal-safe functions may be called here.
    block_all_signals();
    close_from(0);
    inherited.rename("lease-witness");
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (::getppid() == tool) ::pause();
    ::_exit(0);
  }
  if (process_ > 0) ::setpgid(process_, group);
}

Witness::~Witness() {
  if (process_ > 0) kill_and_reap(process_);
}

// The kernel marks a signal as pending in the whole group before any member can die of it. So this is true as soon as
// the signal's effects can be seen, which would not be so if the witness had to run and report it.
bool Witness::has_seen_interruption() const {
  std::ifstream status(fmt::format("/proc/{}/status", process_));
  for (std::string word; status >> word;) {
    if (word != "ShdPnd:") continue;
    std::uint64_t pending = 0;
    status >> std::hex >> pending;
    const auto is_pending = [pending](int signal) { return ((pending >> (signal - 1)) & 1) != 0; };
    return is_pending(SIGINT) || is_pending(SIGQUIT) || is_pending(SIGTERM);
  }
  return false;
}

}  // namespace redlease::cli
