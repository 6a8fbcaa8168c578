#include "cli/process/descendants.hpp"

#include <fmt/format.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <system_error>

#include "cli/base/output.hpp"

namespace redlease::cli {
namespace {

// Selects processes by their ID alone, which is much faster than reading their files in /proc.
using ProcessFilter = bool (*)(pid_t);

bool is_in_our_session(pid_t id) { return ::getsid(id) == ::getsid(0); }

bool is_running_child(pid_t id) {
  siginfo_t ended{};
  const bool is_child = ::waitid(P_PID, static_cast<id_t>(id), &ended, WEXITED | WNOHANG | WNOWAIT) == 0;
  return is_child && ended.si_pid == 0;
}

// Reads a process's name, parent and group from /proc. Returns nothing if it has ended or is not wanted.
std::optional<Process> process_of(pid_t id, ProcessFilter is_wanted) {
  if (!is_wanted(id)) return std::nullopt;
  std::ifstream in("/proc/" + std::to_string(id) + "/stat");
  char text[512] = {};
  in.read(text, sizeof text - 1);
  // The file begins with "pid (name) state parent group", and the name may itself contain parentheses.
  const char* const name_begin = std::strchr(text, '(');
  const char* const name_end = std::strrchr(text, ')');
  if (name_begin == nullptr || name_end == nullptr) return std::nullopt;
  Process out{.id = id, .parent = 0, .group = 0, .name = std::string(name_begin + 1, name_end)};
  if (std::sscanf(name_end, ") %*c %d %d", &out.parent, &out.group) != 2) return std::nullopt;
  return out;
}

std::vector<Process> find_processes(ProcessFilter is_wanted) {
  std::vector<Process> out;
  std::error_code error;
  // After `unshare --pid`, /proc may list the IDs of another namespace, which would refer to the wrong processes here.
  if (std::filesystem::read_symlink("/proc/self", error) != std::to_string(::getpid())) return out;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end; entry.increment(error)) {
    const pid_t id = std::atoi(entry->path().filename().c_str());  // 0 if the entry is not a process
    if (id == 0) continue;
    if (const auto process = process_of(id, is_wanted)) out.push_back(*process);
  }
  return out;
}

// Refers to a process by a pidfd, so that a signal cannot reach another process that reuses its ID. Needs Linux 5.3.
class ProcessHandle {
 public:
  explicit ProcessHandle([[maybe_unused]] pid_t id) {
#ifdef SYS_pidfd_open
    descriptor_ = static_cast<int>(::syscall(SYS_pidfd_open, id, 0));
#endif
  }
  ~ProcessHandle() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  ProcessHandle(const ProcessHandle&) = delete;
  ProcessHandle& operator=(const ProcessHandle&) = delete;

  bool signal([[maybe_unused]] int signal) const {
#ifdef SYS_pidfd_open
    return descriptor_ >= 0 && ::syscall(SYS_pidfd_send_signal, descriptor_, signal, nullptr, 0) == 0;
#else
    return false;
#endif
  }
  bool exists() const { return signal(0); }

 private:
  int descriptor_{-1};
};

}  // namespace

std::string Process::name_and_id() const { return fmt::format("{} (pid {})", printable(name), id); }

Descendants::Descendants()
    : earlier_(find_processes([](pid_t id) { return is_in_our_session(id) || is_running_child(id); })) {}

bool Descendants::counts(const Process& process) const {
  return std::none_of(earlier_.begin(), earlier_.end(), [&](const Process& earlier) {
    return earlier.id == process.id || earlier.group == process.group;
  });
}

bool Descendants::any() const {
  // Without pidfds, signal() cannot end any descendants, so the caller must not wait for them.
  if (!ProcessHandle(::getpid()).exists()) return false;
  return !children().empty();
}

std::vector<Process> Descendants::children() const {
  std::vector<Process> out = find_processes(is_in_our_session);
  std::erase_if(out, [&](const Process& process) { return process.parent != ::getpid() || !counts(process); });
  return out;
}

std::vector<Process> Descendants::escaped_children() const {
  std::vector<Process> out = find_processes(is_running_child);
  std::erase_if(out, [&](const Process& process) { return is_in_our_session(process.id) || !counts(process); });
  return out;
}

void Descendants::signal(int number, pid_t group) const {
  std::vector<pid_t> done;
  // The tool is a subreaper: when a descendant ends, the kernel makes the tool the parent of its children. If that
  // happens during the search, those children may be missed, so the search is then repeated.
  bool changed = true;
  for (int look = 0; changed && look < 10; ++look) {
    changed = false;
    const auto all = find_processes(is_in_our_session);
    const auto signal_children = [&](const auto& again, pid_t parent, const ProcessHandle& held_parent) -> void {
      for (const Process& process : all) {
        if (process.parent != parent || !counts(process)) continue;
        const ProcessHandle held(process.id);
        // Since we read /proc, this process or its parent may have ended, and another process may have got its ID. Now
        // that `held` refers to one fixed process, check again that it is the child that we expect.
        const auto now = process_of(process.id, is_in_our_session);
        if (!now || now->parent != parent || !counts(*now) || !held_parent.exists()) {
          changed = true;
          continue;
        }
        again(again, process.id, held);
        const bool is_excluded = process.group == group || process.id == group;
        const bool is_done = std::find(done.begin(), done.end(), process.id) != done.end();
        if (is_excluded || is_done) continue;
        done.push_back(process.id);
        (void)held.signal(number);
      }
    };
    signal_children(signal_children, ::getpid(), ProcessHandle(::getpid()));
  }
}

}  // namespace redlease::cli
