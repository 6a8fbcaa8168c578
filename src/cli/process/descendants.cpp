#include "cli/process/descendants.hpp"

#include <fmt/format.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <optional>
#include <ranges>

#include "cli/base/output.hpp"

namespace redlease::cli {
namespace {

bool is_running_child(pid_t id) {
  siginfo_t ended{};
  const bool is_child = ::waitid(P_PID, static_cast<id_t>(id), &ended, WEXITED | WNOHANG | WNOWAIT) == 0;
  return is_child && ended.si_pid == 0;
}

// Reads the processes whose IDs `is_wanted` selects.
template <class Filter>
std::vector<Process> find_processes(Filter is_wanted) {
  std::vector<Process> out;
  ProcessIds ids;
  while (const pid_t id = ids.next()) {
    if (!is_wanted(id)) continue;
    if (const auto process = read_process(id)) out.push_back(*process);
  }
  return out;
}

// Does the same for our descendants, and skips those below a process that is not selected. Its cost does not depend on
// the machine's other processes. But the kernel's list of children can omit one whose sibling is just being reaped, so
// signals rely on find_processes(). So does this function if the kernel has no such lists.
template <class Filter>
std::vector<Process> find_descendants(Filter is_wanted) {
  if (::access(fmt::format("/proc/self/task/{}/children", ::getpid()).c_str(), R_OK) != 0)
    return find_processes(is_wanted);
  std::map<pid_t, Process> found;
  // We come twice, because a process whose parent ends during the search becomes our child.
  for (std::vector parents(2, ::getpid()); !parents.empty();) {
    ProcessIds threads(Process{.id = parents.back()});
    parents.pop_back();
    while (const pid_t thread = threads.next()) {
      std::ifstream children(fmt::format("/proc/{0}/task/{0}/children", thread));
      for (pid_t id = 0; children >> id;) {
        if (found.contains(id) || !is_wanted(id)) continue;
        if (const auto process = read_process(id)) found.emplace(id, *process);
        parents.push_back(id);
      }
    }
  }
  return found | std::views::values | std::ranges::to<std::vector>();
}

// Refers to a process by a pidfd, so that a signal cannot reach another process that reuses its ID. Needs Linux 5.3.
class ProcessHandle {
 public:
  explicit ProcessHandle(pid_t id) : descriptor_(static_cast<int>(::syscall(SYS_pidfd_open, id, 0))) {}
  ~ProcessHandle() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  ProcessHandle(const ProcessHandle&) = delete;
  ProcessHandle& operator=(const ProcessHandle&) = delete;

  bool signal(int signal) const { return ::syscall(SYS_pidfd_send_signal, descriptor_, signal, nullptr, 0) == 0; }
  bool exists() const { return signal(0); }

 private:
  const int descriptor_;
};

}  // namespace

std::string name_and_id(const Process& process) {
  return fmt::format("{} (pid {})", printable(process.name.data()), process.id);
}

Descendants::Descendants()
    : sessions_{::getsid(0)},
      earlier_(find_processes([this](pid_t id) { return is_in_sessions(id) || is_running_child(id); })) {}

bool Descendants::is_in_sessions(pid_t id) const { return sessions_.contains(::getsid(id)); }

bool Descendants::counts(const Process& process) const {
  return std::ranges::none_of(
      earlier_, [&](const Process& earlier) { return earlier.id == process.id || earlier.group == process.group; });
}

bool Descendants::any() const {
  // Without pidfds, signal() cannot end any descendants, so the caller must not wait for them.
  if (!ProcessHandle(::getpid()).exists()) return false;
  return !children().empty();
}

std::vector<Process> Descendants::children() const {
  std::vector<Process> out = find_descendants([this](pid_t id) { return is_in_sessions(id); });
  std::erase_if(out, [&](const Process& process) { return process.parent != ::getpid() || !counts(process); });
  return out;
}

std::set<pid_t> Descendants::claim_sessions() {
  const auto may_be_attached = [this](pid_t id) { return ::getsid(id) == id || is_in_sessions(id); };
  std::set<pid_t> groups;
  // The members of a new session are read only in the next pass, and may have started sessions of their own.
  for (std::size_t known = 0; known != sessions_.size();) {
    known = sessions_.size();
    for (const Process& process : add_attached(find_processes(may_be_attached), sessions_)) {
      if (process.session != ::getsid(0)) groups.insert(process.group);
    }
  }
  return groups;
}

SessionParents Descendants::other_sessions() const {
  const std::vector<Process> all = find_descendants([](pid_t) { return true; });
  std::set<pid_t> attached = sessions_;
  SessionParents out;
  for (const Process& process : add_attached(all, attached)) out.try_emplace(process.session, process.parent);
  for (const Process& process : all) out.try_emplace(process.session, no_parent);
  out.erase(::getsid(0));
  return out;
}

// Adds the sessions whose leaders are children of the descendants in `sessions`. Returns the descendants in all of
// these sessions, parents first.
std::vector<Process> Descendants::add_attached(const std::vector<Process>& all, std::set<pid_t>& sessions) const {
  std::multimap<pid_t, Process> by_parent;
  for (const Process& process : all) by_parent.emplace(process.parent, process);
  std::vector<Process> out{{.id = ::getpid()}};
  for (std::size_t i = 0; i < out.size(); ++i) {
    const bool adopts_daemons = i == 0 || out[i].is_tool();
    while (const auto child = by_parent.extract(out[i].id)) {
      const Process& process = child.mapped();
      if (!counts(process)) continue;
      if (process.leads_session() && !adopts_daemons) sessions.insert(process.session);
      if (sessions.contains(process.session)) out.push_back(process);
    }
  }
  return {out.begin() + 1, out.end()};
}

void Descendants::give_up_sessions() { sessions_ = {::getsid(0)}; }

void Descendants::signal(int number, const std::function<bool(const Process&)>& is_wanted) const {
  std::vector<pid_t> done;
  // The tool is a subreaper: when a descendant ends, the kernel makes the tool the parent of its children. If that
  // happens during the search, those children may be missed, so the search is then repeated.
  bool changed = true;
  for (int look = 0; changed && look < 10; ++look) {
    changed = false;
    const auto all = find_processes([this](pid_t id) { return is_in_sessions(id); });
    const auto signal_children = [&](const auto& again, pid_t parent, const ProcessHandle& held_parent) -> void {
      for (const Process& process : all) {
        if (process.parent != parent || !counts(process)) continue;
        const ProcessHandle held(process.id);
        // Since we read /proc, this process or its parent may have ended, and another process may have got its ID. Now
        // that `held` refers to one fixed process, check again that it is the child that we expect.
        const auto now = read_process(process.id);
        if (!now || !sessions_.contains(now->session) || now->parent != parent || !counts(*now) ||
            !held_parent.exists()) {
          changed = true;
          continue;
        }
        again(again, process.id, held);
        if (!is_wanted(process) || std::ranges::contains(done, process.id)) continue;
        done.push_back(process.id);
        (void)held.signal(number);
      }
    };
    signal_children(signal_children, ::getpid(), ProcessHandle(::getpid()));
  }
}

}  // namespace redlease::cli
