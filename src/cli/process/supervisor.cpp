#include "cli/process/supervisor.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <ctime>
#include <future>
#include <system_error>
#include <thread>

#include "cli/base/flags.hpp"
#include "cli/base/inherited.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

// How long after SIGKILL to report a process that has not ended.
constexpr Millis kill_timeout = 1'000ms;
// If we wake up later than this after SIGTERM was due to be sent, we conclude that this process was paused.
constexpr Millis pause_threshold = 100ms;
// How long processes may outlive the command before we report or stop them.
constexpr Millis leftover_delay = 2'000ms;
// How long a search of /proc may take on a machine with many processes.
constexpr Millis longest_search = 100ms;
// The pause after a look for daemons is at least this many times the processor time that the look has taken.
constexpr int pause_per_search_time = 100;
// Messages are cut to this many bytes. Once poll() has reported a pipe as writable, that much can be written to it
// without blocking.
constexpr std::size_t longest_note = 4'000;
// How long note() waits for its message to be printed, so that messages keep their order.
constexpr Millis longest_wait = 50ms;

Millis until(Deadline time) { return std::max(0ms, std::chrono::ceil<Millis>(time - LeaseClock::now())); }

bool is_pending(int signal) {
  sigset_t set;
  return ::sigpending(&set) == 0 && sigismember(&set, signal) == 1;
}

// Names the first of the processes, and counts the others. The list is empty if /proc cannot be read.
std::string process_list(const std::vector<Process>& processes) {
  std::string see_all = fmt::format("see ps --ppid {}", ::getpid());
  if (processes.empty()) return see_all;
  std::string first = name_and_id(processes.front());
  if (processes.size() == 1) return first;
  return fmt::format("{} and {} more ({})", first, processes.size() - 1, see_all);
}

}  // namespace

void LastRenewal::on_event(const Event& event) noexcept {
  const std::scoped_lock lock(mutex_);
  if (event.kind == Event::Kind::renewed) {
    if (const auto found = errors_.find(event.key); found != errors_.end()) errors_.erase(found);
    if (events_ != nullptr) events_->wake();
  }
  // A cancelled renewal says nothing about the server.
  if (event.kind == Event::Kind::renew_failed && event.error->code != Errc::cancelled)
    errors_[std::string(event.key)] = user_message(*event.error);
}

void LastRenewal::set_events(Events* events) {
  const std::scoped_lock lock(mutex_);
  events_ = events;
}

void LastRenewal::wake() {
  const std::scoped_lock lock(mutex_);
  if (events_ != nullptr) events_->wake();
}

std::string LastRenewal::last_error(const LeaseKey& key) const {
  const std::scoped_lock lock(mutex_);
  const auto found = errors_.find(key.str());
  return found != errors_.end() ? found->second : "";
}

std::string names_of(const Guard& guard) {
  std::string names;
  for (const Guard::Grant& grant : guard.grants()) names += (names.empty() ? "" : ", ") + printable(grant.key.str());
  return names;
}

Guard::Grant most_at_risk(const Guard& guard) {
  const auto end_of = [](const Guard::Grant& grant) { return grant.loss ? Deadline::min() : grant.deadline; };
  return std::ranges::min(guard.grants(), {}, end_of);
}

Supervisor::Supervisor(Events& events, Terminal& terminal, bool in_foreground, Command& command, Watchdog& watchdog,
                       const Guard& guard, LastRenewal& renewals, const StopPolicy& policy)
    : events_(events),
      terminal_(terminal),
      command_(command),
      watchdog_(watchdog),
      guard_(guard),
      renewals_(renewals),
      policy_(policy),
      in_foreground_(in_foreground) {
  renewals_.set_events(&events_);  // each renewal wakes run(), which tells the watchdog the new deadline
  // If the lease was lost before the call above, the loss has woken nobody. So make run() check the lease at once.
  events_.wake();
}

Supervisor::~Supervisor() { renewals_.set_events(nullptr); }

Ending Supervisor::run() {
  while (!command_.over()) {
    watchdog_.set_deadline(kill_time());
    events_.wait(next_wakeup());
    watch_the_lease();  // comes first, since the lease may have been lost while this process was stopped
    handle_signals();
    look_for_daemons();
    command_.reap();
    if (const int stop = command_.stopped_by()) on_command_stopped(stop);
    if (leader_ended_) {
      handle_leftovers();
    } else if (command_.status()) {
      // A signal to a whole control group may have ended the command and reached us since the call above. It must not
      // be mistaken for one that came after the command had finished.
      handle_signals();
      leader_ended();
    }
  }
  ending_.status = *command_.status();
  return ending_;
}

// Returns when all processes get SIGTERM because the lease is about to expire. After this process was paused, that may
// be put off to give an overdue renewal time to succeed.
Deadline Supervisor::stop_time() const {
  if (all_terminated_) return Deadline::max();
  return std::max(deadline_in(-policy_.stop, guard_.deadline()), term_deferred_until_);
}

// Returns when the command gets SIGTERM because of --max-hold. A command that is being stopped already gets no second
// one.
Deadline Supervisor::max_hold_stop_time() const { return is_stopping_ ? Deadline::max() : policy_.cap; }

// Returns when run() must wake up if no signal or renewal wakes it earlier.
Deadline Supervisor::next_wakeup() const {
  // After the command's first process has ended, we wait for its other processes to end or to leave the session
  // (setsid). We get no signal when one leaves, so wake up regularly to check.
  const Deadline look = leader_ended_ ? deadline_in(leftover_backoff_) : look_for_daemons_at_;
  if (killed_at_) return std::min(look, deadline_in(kill_timeout, *killed_at_));
  return std::min({look, kill_leftovers_at_, kill_time(), stop_time(), max_hold_stop_time()});
}

// Sends the command SIGTERM if the lease is about to end, and SIGKILL once it has ended. It also enforces --max-hold.
void Supervisor::watch_the_lease() {
  command_.reap();
  if (command_.over()) return;
  const Deadline now = LeaseClock::now();
  const bool lost = guard_.loss() || now >= guard_.deadline();
  const bool late = !all_terminated_ && now > deadline_in(pause_threshold - policy_.stop, guard_.deadline());
  // A process that has just woken from a pause has had no chance to renew. Put off SIGTERM for a moment, because the
  // command need not stop if the overdue renewal succeeds.
  const bool has_just_woken = late && !was_paused_;
  if (has_just_woken && !lost) {
    term_deferred_until_ = now + std::min<LeaseClock::duration>(policy_.renewal, (guard_.deadline() - now) / 2);
  }
  was_paused_ = late;
  const Guard::Grant at_risk = most_at_risk(guard_);
  if (killed_at_) {
    command_.kill();  // again, since a process may have forked just before it was killed
    if (now < deadline_in(kill_timeout, *killed_at_)) return;
    note(
        "a process of the command was sent SIGKILL and has not ended: it may be in uninterruptible sleep, or belong to "
        "another user. Still waiting for it");
    killed_at_ = Deadline::max();
  } else if (lost) {
    kill();
    begin_stopping();
    ending_.stopped_for_lease = true;
    note(fmt::format("{} is lost, so {} was killed (SIGKILL): {}", printable(at_risk.key.str()), what_runs(),
                     why_lost(at_risk)));
  } else if (now >= kill_time()) {
    kill();
    begin_stopping();
    note(fmt::format("{} must be released, so {} was killed (SIGKILL): --max-hold and --grace are over",
                     names_of(guard_), what_runs()));
  } else if (now >= kill_leftovers_at_) {
    kill();
  } else if (now >= stop_time()) {
    terminate();
    begin_stopping();
    ending_.stopped_for_lease = true;
    all_terminated_ = true;
    note(fmt::format("{} will be lost in {}, so {} was sent SIGTERM and will be killed then: {}",
                     printable(at_risk.key.str()), show(until(kill_time())), what_runs(), why_lost(at_risk)));
  } else if (now >= max_hold_stop_time()) {
    ask_to_stop(SIGTERM);
    command_.signal_all(SIGCONT);
    begin_stopping();
    all_terminated_ = !signals_leader_only();
    note(
        fmt::format("--max-hold is reached, so {} was sent SIGTERM and will be killed in {}: {} stays held "
                    "until it has ended",
                    what_runs(), show(policy_.grace), names_of(guard_)));
  }
}

// A command that has ended by itself keeps its result, even if we must stop the processes that it has left behind.
// Otherwise a job that has succeeded would be run again.
void Supervisor::begin_stopping() {
  is_stopping_ = true;
  if (!command_.status()) ending_.cut_short = true;
}

void Supervisor::kill() {
  command_.kill();
  killed_at_ = LeaseClock::now();
  leftover_backoff_ = 1ms;  // look again at once, since no signal tells us of a child that was forked just now
}

void Supervisor::terminate() {
  command_.claim_sessions();
  command_.signal_all(SIGTERM);
  command_.signal_all(SIGCONT);  // a stopped process could not act on SIGTERM
}

// Tells the command to end while the lease is safe. A service may want its workers to finish their tasks, and they
// could not if they got the signal too.
void Supervisor::ask_to_stop(int signal) {
  command_.claim_sessions();
  if (signals_leader_only()) {
    command_.signal_leader(signal);
  } else {
    command_.signal_all(signal);
  }
}

bool Supervisor::signals_leader_only() const { return policy_.signal_command_only && !command_.status(); }

void Supervisor::stop_leftovers() {
  terminate();
  kill_leftovers_at_ = std::min(kill_leftovers_at_, deadline_in(policy_.grace));
}

void Supervisor::handle_signals() {
  while (const int signal = events_.next_signal()) handle_signal(signal);
}

// Handles a signal sent to this process. Signals that end or stop a job are normally forwarded to all processes of the
// command. Most others go only to its first process, because the other processes may not expect such a signal, and
// would be killed by it.
void Supervisor::handle_signal(int signal) {
  switch (signal) {
    case SIGCHLD:  // run() calls reap() in each round
    case SIGTTIN:  // this and SIGTTOU come from our own use of the terminal, which must not stop us
    case SIGTTOU: return;
    case SIGCONT: resume(); return;
    case SIGINT:
    case SIGTERM:
    case SIGHUP:
    case SIGQUIT: forward_stop_signal(signal); return;
    case SIGTSTP:
      command_.signal_all(signal);
      forwarded_sigtstp_ = true;
      // Normally the tool suspends itself when it sees that the command's first process has been suspended. If that
      // process has already ended, this will not happen, so suspend the tool now.
      if (command_.status()) on_command_stopped(signal);
      return;
    case SIGWINCH: command_.signal_group(signal); return;
    default: command_.signal_leader(signal); return;
  }
}

void Supervisor::forward_stop_signal(int signal) {
  if (ignored(signal)) return;
  ending_.was_told_to_stop = true;
  if (signal == SIGTERM) ending_.got_sigterm = true;
  if (signal != SIGHUP) got_other_than_sighup_ = true;
  if (ending_.stop_signal == 0 && !leader_ended_) ending_.stop_signal = signal;
  const bool is_keyboard_signal = signal == SIGINT || signal == SIGQUIT;
  if (is_keyboard_signal && !leader_ended_) passed_on_ = true;
  if (!command_.status()) {
    ask_to_stop(signal);
    return;
  }
  // Processes that the command left behind may ignore Ctrl-C, as `job &` in a script does. So they get SIGTERM instead,
  // and SIGKILL after the grace period.
  stop_leftovers();
}

// Is called when the signal `stop` has suspended the command. If the signal came from the terminal, the tool suspends
// its own process group too, so that the shell sees a stopped job. If someone sent SIGSTOP to a command in the
// background, the command stays suspended and the tool keeps renewing the lease.
void Supervisor::on_command_stopped(int stop) {
  if (!terminal_.exists() || killed_at_) return;
  if (stop == SIGSTOP) {
    // Some programs, such as runuser, answer Ctrl-Z with a SIGSTOP to themselves. If the command has the terminal, or
    // we have forwarded Ctrl-Z to it, treat SIGSTOP like Ctrl-Z, so that the shell gets the terminal back.
    if (!terminal_.belongs_to(command_.group()) && !forwarded_sigtstp_) return;
    stop = SIGTSTP;
  }
  if ((stop == SIGTTIN || stop == SIGTTOU) && terminal_.ours()) {  // the command needs the terminal, which we have
    terminal_.give(command_.group());
    command_.signal_group(SIGCONT);
    return;
  }
  // Nobody renews the lease while we are stopped, so the command's other process groups must stop as well.
  command_.signal_others(stop);
  ::kill(0, stop);
  // A renewal may have moved the deadline just now. If the watchdog woke us at the former one, the job would go on.
  watchdog_.set_deadline(kill_time());
  // This call suspends the tool until it gets SIGCONT, which the watchdog sends at the deadline if nobody else has.
  // That signal then remains pending, and run() handles it.
  Events::let_through(stop);
  // The kernel does not stop an orphaned process group, since no shell could continue it. In that case no SIGCONT has
  // come, and the command must not stay stopped either.
  if (!is_pending(SIGCONT)) resume();
}

void Supervisor::resume() {
  forwarded_sigtstp_ = false;
  watch_the_lease();  // the lease may have expired while we and the command were stopped
  if (in_foreground_ && !leader_ended_ && terminal_.ours()) {
    terminal_.give(command_.group());
  } else {
    terminal_.recheck_foreground(command_.group());
  }
  command_.signal_all(SIGCONT);
}

// If something else interrupts the command, we learn of it too late to tell its work in other sessions from its
// daemons. So we must know the daemons beforehand, but the kernel does not tell us when we adopt one. Most are started
// early, so the looks are frequent at first.
void Supervisor::look_for_daemons() {
  if (leader_ended_ || LeaseClock::now() < look_for_daemons_at_) return;
  const std::clock_t begun = std::clock();
  // A search takes time, so none begins just before the command may have to be killed.
  if (until(kill_time()) > longest_search) command_.note_sessions();
  daemon_interval_ = std::min(daemon_interval_ + daemon_interval_ / 4, 250ms);
  // If the command has thousands of processes or threads, the searches would otherwise keep a core busy.
  const Millis pause((std::clock() - begun) * pause_per_search_time / (CLOCKS_PER_SEC / 1'000));
  look_for_daemons_at_ = deadline_in(std::max(daemon_interval_, pause));
}

void Supervisor::leader_ended() {
  leader_ended_ = true;
  // If this process was stopped until the deadline, a watchdog may have ended the command before we could: ours with
  // SIGKILL, or that of a nested `run` by continuing it. The command's exit code is then no result either.
  const bool may_be_watchdog = command_.killed_by() == SIGKILL || command_.status() == number(Exit::lost);
  if (may_be_watchdog && LeaseClock::now() >= kill_time()) {
    is_stopping_ = true;
    ending_.cut_short = true;
  }
  // A command that succeeds after SIGHUP has taken it for a reload. What it leaves in other sessions are its daemons.
  if (command_.status() == 0 && !is_stopping_ && !got_other_than_sighup_) command_.give_up_sessions();
  // If we have ended the command ourselves, its other sessions have been claimed and signalled already.
  const bool is_ended_by_us =
      ending_.cut_short || got_other_than_sighup_ || command_.status() == 128 + ending_.stop_signal;
  const std::vector<Process> work = is_ended_by_us ? std::vector<Process>() : command_.end_interrupted_work();
  ending_.had_terminal = terminal_.belongs_to(command_.group()) && !passed_on_;
  handle_leftovers_at_ = deadline_in(leftover_delay);
  terminal_.take_back();
  if (!work.empty())
    note(fmt::format("the command was interrupted, so its work in other sessions was sent SIGTERM: {}",
                     process_list(work)));
  // After --max-hold, the grace period is running already. If the other processes had to wait for their SIGTERM, they
  // could be killed without one.
  if (policy_.signal_command_only && is_stopping_) stop_leftovers();
}

// Stops the processes that outlive the command if --signal-command-only is given, and otherwise tells the user once
// about them. It waits a little first, because a daemon that the command started may be about to leave the session.
// The message is printed even with --quiet, since such a process can keep a job from ever running again.
void Supervisor::handle_leftovers() {
  leftover_backoff_ = std::min<Millis>(leftover_backoff_ * 2, 1'000ms);
  const bool are_being_stopped = killed_at_ || kill_leftovers_at_ != Deadline::max();
  if (command_.over() || are_being_stopped || LeaseClock::now() < handle_leftovers_at_) return;
  handle_leftovers_at_ = Deadline::max();
  if (policy_.signal_command_only) {
    stop_leftovers();
    return;
  }
  note(fmt::format(
      "the command has ended, but {} stays held until the processes that it started have exited: {}. To stop them, "
      "run `kill {}`. To let a process run on without the lease, start it with: setsid -f PROGRAM >/dev/null 2>&1",
      names_of(guard_), process_list(command_.leftovers()), ::getpid()));
}

std::string_view Supervisor::what_runs() const {
  return command_.status() ? "what the command left behind" : "the command";
}

std::string Supervisor::why_lost(const Guard::Grant& grant) const {
  if (grant.loss == LossCause::gone) return "the key is gone (broken, released, evicted, or lost by the server)";
  if (grant.loss == LossCause::taken) return "another client holds it now, or has found that the server has lost it";
  const std::string last_error = renewals_.last_error(grant.key);
  if (!last_error.empty()) return "renewals are failing: " + last_error;
  // With a very short --grace, was_paused_ misses a pause that the watchdog has ended at the deadline.
  if (was_paused_ || is_pending(SIGCONT)) return "this process was paused and did not renew it";
  return "the server has not replied to its renewal";
}

// Prints a message on stderr without ever blocking for long, since that could keep us from killing the command in time.
// The message is dropped if stderr is a full pipe. A separate thread writes it, because a file on an unreachable NFS
// server is reported as writable by poll(), but then blocks the write.
void Supervisor::note(std::string_view text) const {
  pollfd err{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&err, 1, 0) != 1 || (err.revents & POLLOUT) == 0) return;
  std::packaged_task<void()> print([text = std::string(text.substr(0, longest_note))] { print_error(text); });
  const std::future<void> printed = print.get_future();
  try {
    std::thread(std::move(print)).detach();
  } catch (const std::system_error&) {
    return;  // no thread can be started
  }
  printed.wait_for(longest_wait);
}

}  // namespace redlease::cli
