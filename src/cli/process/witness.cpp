#include "cli/process/witness.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <fstream>
#include <span>
#include <string>
#include <utility>

#include "cli/process/helper_process.hpp"

namespace redlease::cli {
namespace {

constexpr std::array interruptions{SIGINT, SIGQUIT, SIGTERM};

// Returns a descriptor for the signals, once one of them is pending.
int wait_for(std::span<const int> wanted) noexcept {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : wanted) sigaddset(&signals, signal);
  pollfd pending{::signalfd(-1, &signals, SFD_NONBLOCK), POLLIN, 0};
  if (pending.fd >= 0) ::poll(&pending, 1, -1);
  return pending.fd;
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
    if (::getppid() != tool) ::_exit(0);
    const int pending = wait_for(interruptions);
    ::kill(tool, SIGCHLD);
    // Only reading the signal shows its sender. But the tool must first find it pending, and then asks with SIGRTMAX.
    wait_for(std::array{SIGRTMAX});
    signalfd_siginfo signal{};
    ::_exit(::read(pending, &signal, sizeof signal) > 0 && std::cmp_equal(signal.ssi_pid, group) ? 1 : 0);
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
  std::uint64_t pending = 0;
  for (std::string word; status >> word;) {
    if (word == "ShdPnd:") status >> std::hex >> pending;
  }
  for (const int signal : interruptions) {
    if (((pending >> (signal - 1)) & 1) != 0) return signal;
  }
  return 0;
}

bool Witness::was_sent_by_leader() const {
  ::kill(process_, SIGCONT);
  ::kill(process_, SIGRTMAX);
  siginfo_t answer{};
  ::waitid(P_PID, static_cast<id_t>(process_), &answer, WEXITED | WSTOPPED | WNOWAIT);
  return answer.si_code == CLD_EXITED && answer.si_status == 1;
}

}  // namespace redlease::cli
