#include "cli/process/command.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <ranges>
#include <string_view>
#include <system_error>
#include <utility>

#include "cli/base/output.hpp"
#include "cli/input/server_url.hpp"

namespace redlease::cli {
namespace {

std::vector<char*> pointers(std::vector<std::string>& words) {
  std::vector<char*> out;
  out.reserve(words.size() + 1);
  for (std::string& word : words) out.push_back(word.data());
  out.push_back(nullptr);
  return out;
}

// Returns the paths that execvp would try. The child cannot call execvp, which is not async-signal-safe. So this list
// is built before the fork, and the child tries each path with execve.
std::vector<std::string> candidate_paths(const std::string& name) {
  if (name.empty() || name.contains('/')) return {name};
  const char* variable = std::getenv("PATH");
  std::string_view path = variable != nullptr ? variable : "/usr/local/bin:/bin:/usr/bin";
  std::vector<std::string> out;
  for (;;) {
    const auto end = path.find(':');
    const std::string_view directory = path.substr(0, end);
    out.push_back(directory.empty() ? "./" + name : std::string(directory) + "/" + name);
    if (end == path.npos) return out;
    path.remove_prefix(end + 1);
  }
}

// Holds everything that the child needs, and is built before the fork. At the moment of the fork, another thread may
// hold any lock, even malloc's. That lock is never released in the child, so the child must not allocate memory.
class Preparation {
 public:
  Preparation(std::vector<std::string> argv, std::vector<std::string> environment, const Inherited& inherited,
              const Watchdog& watchdog)
      : inherited_(inherited),
        watchdog_(watchdog),
        argv_(std::move(argv)),
        environment_(std::move(environment)),
        paths_(candidate_paths(argv_.front())),
        argv_pointers_(pointers(argv_)),
        environment_pointers_(pointers(environment_)),
        script_pointers_(argv_pointers_) {
    script_pointers_.insert(script_pointers_.begin(), shell_.data());
  }

  /// Runs in the child and calls only async-signal-safe functions. Returns errno if the command could not be run.
  int become_the_command(int terminal) noexcept {
    ::setpgid(0, 0);
    // Take the terminal before the command can read from it. SIGTTOU is still blocked, so this cannot stop the child.
    if (terminal >= 0) ::tcsetpgrp(terminal, ::getpid());
    watchdog_.watch_over_my_group();
    // If the tool has died already, the watchdog may not protect this group, so the command must not start.
    if (::getppid() != parent_) ::raise(SIGKILL);
    inherited_.restore();
    int error = ENOENT;
    for (const std::string& path : paths_) {
      ::execve(path.c_str(), argv_pointers_.data(), environment_pointers_.data());
      if (errno == ENOEXEC) {  // a script without "#!": run it with the shell, as execvp does
        script_pointers_[1] = const_cast<char*>(path.c_str());
        ::execve(shell_.c_str(), script_pointers_.data(), environment_pointers_.data());
      }
      if (errno == ENOENT || errno == ENOTDIR) continue;
      error = errno;
      if (error != EACCES) break;
    }
    return error;
  }

 private:
  const pid_t parent_{::getpid()};
  const Inherited& inherited_;
  const Watchdog& watchdog_;
  std::string shell_{"/bin/sh"};
  std::vector<std::string> argv_, environment_, paths_;
  std::vector<char*> argv_pointers_, environment_pointers_, script_pointers_;
};

// The exit statuses that a shell gives if it cannot start a command.
constexpr int status_not_executable = 126;
constexpr int status_not_found = 127;
constexpr int status_of_timeout = 124;  // timeout(1) exits with this when it has ended its command
constexpr pid_t unknown_parent = -1;

Failure not_run(const std::string& name, int error) {
  const bool absent = error == ENOENT || error == ENOTDIR;
  const std::vector<std::string> paths = candidate_paths(name);
  const auto found =
      std::ranges::find_if(paths, [](const std::string& path) { return ::access(path.c_str(), F_OK) == 0; });
  std::string why = std::generic_category().message(error);
  if (absent && found != paths.end()) {
    why =
        fmt::format("{} exists, but its interpreter does not. Does its first line end with CR LF?", printable(*found));
  } else if (absent && !name.contains('/')) {
    why = "it is not in PATH";
  }
  if (absent && name.contains(' ')) why += " (to run a shell command line, use sh -c '…')";
  const std::string message = fmt::format("'{}' cannot be run: {}", printable(without_secret(name)), why);
  if (absent) return {status_not_found, "not_found", message};
  return {status_not_executable, "not_executable", message};
}

std::system_error failed(const char* what) { return {errno, std::generic_category(), what}; }

}  // namespace

Command::Command(const std::vector<std::string>& argv, std::vector<std::string> environment, const Inherited& inherited,
                 const Watchdog& watchdog, Terminal& terminal, bool in_foreground)
    : name_(argv.front()), inherited_(inherited), watchdog_(watchdog) {
  Preparation prepared(argv, std::move(environment), inherited, watchdog);
  // Make the tool a subreaper: when a process of the command loses its parent, it becomes a child of the tool instead
  // of init. So the tool sees each such process end, and the ID of the command's process group cannot be reused until
  // the tool has reaped them all.
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  // An outer `run` must know that the orphans below this process are daemons, and recognises it by its name.
  ::prctl(PR_SET_NAME, tool_name);
  int failure[2];
  if (::pipe2(failure, O_CLOEXEC | O_NONBLOCK) != 0) throw failed("pipe2");
  // posix_spawn cannot be used, because the child must send its process group's ID to the watchdog before it runs the
  // command.
  leader_ = ::fork();
  if (leader_ == 0) {
    const int error = prepared.become_the_command(in_foreground ? terminal.descriptor() : -1);
    (void)!::write(failure[1], &error, sizeof error);
    ::_exit(status_not_found);
  }
  const int fork_error = errno;
  ::close(failure[1]);
  failure_ = failure[0];
  if (leader_ < 0) {
    ::close(failure_);
    errno = fork_error;
    throw failed("could not start a process for the command");
  }
  ::setpgid(leader_, leader_);  // the child does this too, since either process may run first
  witness_.emplace(inherited, leader_);
  // The child puts itself in the terminal's foreground, so the parent only records that. If the parent set the
  // foreground too, it might do so late, and take the terminal from another group to which the command has already
  // passed it, as an interactive shell does.
  if (in_foreground) terminal.was_taken();
}

Command::~Command() {
  while (!over_) {
    kill();
    ::usleep(1'000);
    reap();
  }
  ::close(failure_);
}

void Command::reap() {
  if (over_) return;  // saves another slow search of /proc
  for (;;) {
    siginfo_t info{};
    if (::waitid(P_ALL, 0, &info, WEXITED | WSTOPPED | WNOHANG) != 0 || info.si_pid == 0) break;
    // A session whose leader was killed has not detached itself. When su gets SIGTERM, it kills that leader, but leaves
    // it to us only two seconds later, and the rest of the session looks like a daemon meanwhile.
    if (info.si_code == CLD_KILLED && seen_.contains(info.si_pid)) seen_[info.si_pid] = {unknown_parent};
    if (witness_ && info.si_pid == witness_->id() && info.si_code != CLD_STOPPED) witness_.reset();
    if (info.si_pid != leader_) continue;  // other children only need to be reaped
    if (info.si_code == CLD_STOPPED) {
      stopped_by_ = info.si_status;
    } else {
      if (info.si_code != CLD_EXITED) killed_by_ = info.si_status;
      status_ = killed_by_ == 0 ? info.si_status : 128 + killed_by_;
      if (::read(failure_, &start_error_, sizeof start_error_) < 0) start_error_ = 0;
    }
  }
  check_witness();
  siginfo_t left{};
  group_over_ = status_ && ::waitid(P_PGID, static_cast<id_t>(leader_), &left, WEXITED | WNOHANG | WNOWAIT) != 0;
  over_ = group_over_ && !descendants_.any();
}

std::optional<Failure> Command::start_failure() const {
  if (start_error_ == 0) return std::nullopt;
  return not_run(name_, start_error_);
}

int Command::stopped_by() { return std::exchange(stopped_by_, 0); }

void Command::claim_sessions() {
  if (over_) return;
  for (const pid_t group : descendants_.claim_sessions()) watchdog_.watch_over(group);
}

void Command::note_sessions() {
  const SessionParents sessions = descendants_.other_sessions();
  // This comes before the list is changed, because the command may have been interrupted or ended during the search.
  reap();
  if (status_) return;
  looked_at_ = LeaseClock::now();
  std::erase_if(seen_, [&](const auto& entry) { return !sessions.contains(entry.first); });
  for (const auto& [session, parent] : sessions) {
    Seen& seen = seen_[session];
    seen = parent != no_parent ? Seen{parent} : Seen{seen.parent, std::min(seen.orphaned_at, looked_at_)};
  }
}

// Notes the sessions in which the command is working. An orphan may just have lost its parent to the interruption, so
// it is a daemon only if we saw it orphaned by `orphaned_by`. If we never saw its parent, it gets `if_unseen`.
void Command::note_work(Deadline orphaned_by, pid_t if_unseen) {
  for (auto [session, parent] : descendants_.other_sessions()) {
    const Seen& seen = seen_[session];
    if (parent == no_parent && seen.orphaned_at > orphaned_by)
      parent = seen.parent != no_parent ? seen.parent : if_unseen;
    if (parent != no_parent) work_.try_emplace(session, parent);
  }
}

// Notes the command's work at the moment of an interruption, so that a daemon which it starts later is spared, such as
// a service that a trap restarts.
void Command::check_witness() {
  const int signal = witness_ ? witness_->interruption() : 0;
  const bool is_own = signal == SIGTERM && witness_->was_sent_by_leader();
  if (signal != 0 || status_) witness_.reset();
  if (signal == 0) return;
  interrupted_by_ = signal;
  if (!is_own) is_cut_short_ = true;
  // An interactive program goes on after Ctrl-C. But whoever has sent SIGTERM may wait until the group is empty.
  if (!status_ && signal != SIGTERM) witness_.emplace(inherited_, leader_);
  // A script that cleans up with `kill 0` may have started a daemon in the line before.
  note_work(looked_at_, is_own ? no_parent : unknown_parent);
}

// Returns the signal that seems to have ended the leader or its work, or 0. Shells report that as 128 plus its number.
// Only the usual ones count, since programs use the other codes for themselves, as git does with 129.
int Command::ending_signal() const {
  for (const int signal : {SIGINT, SIGQUIT, SIGKILL, SIGTERM}) {
    if (status_ == 128 + signal) return signal;
  }
  return killed_by_;
}

std::vector<Process> Command::end_interrupted_work() {
  const bool has_new_signal = ending_signal() != 0 && ending_signal() != interrupted_by_;
  if (has_new_signal) is_cut_short_ = true;
  // The signal may have orphaned the work a moment before the leader has ended.
  if (has_new_signal || status_ == status_of_timeout) note_work(looked_at_ - Millis(500), unknown_parent);
  std::erase_if(work_, [this](const auto& entry) {
    const auto [session, parent] = entry;
    const bool may_be_service = status_ == 0 || (!is_cut_short_ && parent == leader_);
    // A session that has lost its leader is no service, but what remains of the work when su has killed its shell.
    return may_be_service && read_process(session).transform(&Process::leads_session).value_or(false);
  });
  if (work_.empty()) return {};
  for (const pid_t session : std::views::keys(work_)) descendants_.claim(session);
  over_ = false;
  claim_sessions();  // tells the watchdog of them, and finds the sessions that hang on them
  const auto is_work = [](const Process& process) { return process.session != ::getsid(0); };
  auto work = leftovers() | std::views::filter(is_work) | std::ranges::to<std::vector>();
  descendants_.signal(SIGTERM, is_work);
  descendants_.signal(SIGCONT, is_work);  // a stopped process could not act on SIGTERM
  reap();
  return work;
}

void Command::kill() {
  signal_group(SIGSTOP);  // so that the group neither works nor forks while we search
  claim_sessions();
  signal_all(SIGKILL);
}

// A process keeps its ID until it is reaped, so this signal cannot hit another process.
void Command::signal_leader(int signal) const {
  if (!status_) ::kill(leader_, signal);
}

void Command::signal_group(int signal) const {
  if (group_over_) return;  // another group may have the same ID by now
  ::kill(-leader_, signal);
  if (!status_ && ::getpgid(leader_) != leader_) ::kill(leader_, signal);  // the leader has left its own group
}

void Command::signal_others(int signal) const {
  const auto is_other = [this](const Process& it) { return group_over_ || (it.group != leader_ && it.id != leader_); };
  if (!over_) descendants_.signal(signal, is_other);
}

void Command::signal_all(int signal) const {
  signal_group(signal);
  signal_others(signal);
}

}  // namespace redlease::cli
