#pragma once
// Runs one night of the example: starts the worker processes, waits for them, and prints which are killed or paused.
#include <sys/wait.h>

#include <csignal>
#include <map>
#include <print>
#include <utility>

#include "invoice_process.hpp"

// Counts the workers by how they ended. The key is an ExitCode, or the negated number of the signal that killed them.
using Tally = std::map<int, int>;

inline std::map<pid_t, Shift> start_workers(const Shift& shift, int workers) {
  std::map<pid_t, Shift> at_work;
  for (int i = 1; i <= workers; ++i) {
    Shift own = shift;
    own.worker = "worker " + std::to_string(i);
    own.late = shift.late * (i - 1);
    at_work[start_worker(own)] = own;
  }
  return at_work;
}

// Waits until all workers have ended. A worker that was paused by SIGSTOP is resumed once all the others have ended.
inline Tally await_workers(std::map<pid_t, Shift> at_work) {
  const std::string progress = ", " + std::to_string(accident_at) + " invoices posted";
  Tally tally;
  pid_t paused = -1;
  while (!at_work.empty()) {
    int status = 0;
    const pid_t pid = ::waitpid(-1, &status, WUNTRACED);
    expect(pid > 0, "the workers can be waited for");
    if (WIFSTOPPED(status)) {
      paused = pid;
      at_work[pid].log("is stopped (SIGSTOP)" + progress);
    } else {
      const int killed_by = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
      if (killed_by == SIGKILL) at_work[pid].log("is killed (SIGKILL)" + progress);
      ++tally[killed_by != 0 ? -killed_by : WEXITSTATUS(status)];
      at_work.erase(pid);
    }
    if (at_work.size() == 1 && at_work.contains(paused)) {
      at_work[paused].log("goes on (SIGCONT) where it was stopped");
      ::kill(std::exchange(paused, -1), SIGCONT);
    }
  }
  return tally;
}

inline Tally run_night(Shift shift, int workers, const char* headline) {
  std::println("\nNight {}: {}", shift.night, headline);
  shift.two_oclock = redlease::deadline_in(std::chrono::milliseconds(300));
  return await_workers(start_workers(shift, workers));
}
