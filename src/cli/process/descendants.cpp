#include "cli/process/descendants.hpp"

#include <fmt/format.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <map>
#include <optional>
#include <string>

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

std::string name_and_id(const Process& process) {
  return fmt::format("{} (pid {})", printable(process.name.data()), process.id);
}

Descendants::Descendants()
    : sessions_{::getsid(0)},
      earlier_(find_processes([this](pid_t id) { return is_in_sessions(id) || is_running_child(id); })) {}

bool Descendants::is_in_sessions(pid_t id) const { return sessions_.contains(::getsid(id)); }

std::vector<Process> Descendants::find_in_sessions() const {
  return find_processes([this](pid_t id) { return is_in_sessions(id); });
}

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
  std::vector<Process> out = find_in_sessions();
  std::erase_if(out, [&](const Process& process) { return process.parent != ::getpid() || !counts(process); });
  return out;
}

std::set<pid_t> Descendants::claim_sessions() { return add_attached(sessions_); }

std::set<pid_t> Descendants::detached_sessions() const {
  // All sessions are listed first, so that one which begins during the search is not taken for a detached one.
  std::set<pid_t> detached;
  ProcessIds ids;
  while (const pid_t id = ids.next()) detached.insert(::getsid(id));
  std::set<pid_t> attached = sessions_;
  add_attached(attached);
  for (const pid_t session : attached) detached.erase(session);
  return detached;
}

std::set<pid_t> Descendants::sessions_of_work(const std::set<pid_t>& detached) const {
  // A session that loses its parent between these two steps is found by the second.
  std::set<pid_t> sessions = sessions_;
  add_attached(sessions);
  for (const Process& orphan : find_processes(is_running_child)) {
    if (counts(orphan) && !detached.contains(orphan.session)) sessions.insert(orphan.session);
  }
  sessions.erase(::getsid(0));
  return sessions;
}

// Adds the sessions whose leaders are children of the descendants in `sessions`. Returns the descendants' process
// groups outside our own session.
std::set<pid_t> Descendants::add_attached(std::set<pid_t>& sessions) const {
  const auto may_be_attached = [&sessions](pid_t id) {
    const pid_t session = ::getsid(id);
    return session == id || sessions.contains(session);
  };
  std::set<pid_t> groups;
  // The members of a new session are read only in the next pass, and may have started sessions of their own.
  for (std::size_t known = 0; known != sessions.size();) {
    known = sessions.size();
    std::multimap<pid_t, Process> by_parent;
    for (const Process& process : find_processes(may_be_attached)) by_parent.emplace(process.parent, process);
    for (std::vector<Process> parents{{.id = ::getpid()}}; !parents.empty();) {
      const Process parent = parents.back();
      const bool adopts_daemons = parent.id == ::getpid() || parent.is_tool();
      parents.pop_back();
      while (const auto child = by_parent.extract(parent.id)) {
        const Process& process = child.mapped();
        if (!counts(process)) continue;
        if (process.leads_session() && !adopts_daemons) sessions.insert(process.session);
        if (!sessions.contains(process.session)) continue;
        if (process.session != ::getsid(0)) groups.insert(process.group);
        parents.push_back(process);
      }
    }
  }
  return groups;
}

void Descendants::give_up_sessions() { sessions_ = {::getsid(0)}; }

void Descendants::signal(int number, pid_t group) const {
  signal_if(number, [group](const Process& process) { return process.group != group && process.id != group; });
}

void Descendants::signal_claimed(int number) const {
  signal_if(number, [](const Process& process) { return process.session != ::getsid(0); });
}

void Descendants::signal_if(int number, const std::function<bool(const Process&)>& is_wanted) const {
  std::vector<pid_t> done;
  // The tool is a subreaper: when a descendant ends, the kernel makes the tool the parent of its children. If that
  // happens during the search, those children may be missed, so the search is then repeated.
  bool changed = true;
  for (int look = 0; changed && look < 10; ++look) {
    changed = false;
    const auto all = find_in_sessions();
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
