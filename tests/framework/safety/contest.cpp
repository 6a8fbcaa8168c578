#include "contest.hpp"

#include <hiredis/hiredis.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <stdexcept>
#include <thread>

#include "framework/test_kit.hpp"
#include "redlease/fenced.hpp"

namespace redlease::inline v0 {
namespace {

using std::chrono::microseconds;

constexpr microseconds longest_work{150};
constexpr microseconds longest_rest{1'500};

unsigned seed_of(int id) { return static_cast<unsigned>(id * 1'000'003 + ::getpid()); }

class Contender {
 public:
  Contender(const std::string& url, const ContestConfig& config, ContestState& state, int id)
      : config_(config),
        state_(state),
        id_(id),
        dice_(seed_of(id)),
        client_(url, {.quarantine = config.quarantine, .acks = config.acks}),
        resource_client_(config.resource_url.empty() ? url : config.resource_url, {.quarantine = config.quarantine}) {}

  void run() {
    while (state_.count(ContestState::stop_requested) == 0) try_once();
  }

 private:
  void try_once() {
    LeaseOptions options{.ttl = config_.ttl, .op_timeout = config_.op_timeout};
    const Millis wait(dice_.one_in(8) ? 20 : 0);
    options.wait = wait;
    const Deadline limit = deadline_in(wait + config_.op_timeout);
    auto result = client_.try_acquire<Lease>(config_.key, options);
    state_.record_excess(std::chrono::duration_cast<Millis>(LeaseClock::now() - limit));
    std::move(result).match([this](Lease lease) { hold(lease); },
                            [this](const Busy&) {
                              state_.add(ContestState::busy);
                              std::this_thread::sleep_for(dice_.up_to(longest_rest));
                            },
                            [this](const Unknown&) { state_.add(ContestState::unknown); },
                            [this](const Unavailable&) { state_.add(ContestState::unavailable); });
  }

  void hold(Lease& lease) {
    state_.enter(id_, lease.deadline());
    const bool was_held = lease.held();
    if (was_held) {
      state_.page().enter();
      work(lease);
      if (dice_.one_in(4)) renew(lease);
      write(lease);
      work(lease);
      state_.page().leave();
    }
    state_.leave(id_);
    const Deadline until = lease.deadline();
    const bool ours = lease.held();
    const ReleaseOutcome outcome = lease.release();
    if (ours && outcome == ReleaseOutcome::not_held && LeaseClock::now() < until) state_.add(ContestState::lost_early);
    if (was_held) state_.add_done(id_);
  }

  void work(const Lease& lease) {
    const Deadline end = deadline_in(dice_.up_to(longest_work));
    while (LeaseClock::now() < end && lease.held()) {
    }
  }

  void renew(Lease& lease) {
    const Deadline until = lease.deadline();
    const RenewOutcome outcome = lease.renew();
    if (outcome == RenewOutcome::renewed) state_.still_inside(id_, lease.deadline());
    if (outcome == RenewOutcome::lost && LeaseClock::now() < until) state_.add(ContestState::lost_early);
  }

  void write(const Lease& lease) {
    if (config_.resource.empty()) return;
    const Deadline until = lease.deadline();
    const auto reply = fenced_set(resource_client_, config_.resource, lease.token().str(), *lease.fencing_token());
    if (reply.has_value() || reply.error().code != Errc::lost) return;
    state_.add(lease.held() && LeaseClock::now() < until ? ContestState::refused_in_time : ContestState::refused_late);
  }

  const ContestConfig& config_;
  ContestState& state_;
  const int id_;
  Dice dice_;
  Client client_, resource_client_;
};

class PlainRedis {
 public:
  explicit PlainRedis(const ServerAddress& server)
      : context_(
            server.path.empty() ? ::redisConnect("127.0.0.1", server.port) : ::redisConnectUnix(server.path.c_str()),
            ::redisFree) {
    if (!context_ || context_->err != 0) throw std::runtime_error("plain hiredis could not connect");
  }

  template <class... Args>
  bool says_yes(const char* format, Args... args) {
    const std::unique_ptr<redisReply, decltype(&::freeReplyObject)> reply(
        static_cast<redisReply*>(::redisCommand(context_.get(), format, args...)), ::freeReplyObject);
    if (!reply) throw std::runtime_error(std::string("plain hiredis: ") + context_->errstr);
    if (reply->type == REDIS_REPLY_ERROR) throw std::runtime_error(std::string("plain hiredis: ") + reply->str);
    return reply->type == REDIS_REPLY_STATUS || (reply->type == REDIS_REPLY_INTEGER && reply->integer == 1);
  }

 private:
  std::unique_ptr<redisContext, decltype(&::redisFree)> context_;
};

}  // namespace

Journal journal_of(const ContestConfig& config, ContestState& state, int id) {
  return {config.journal, config.key + '/' + std::to_string(id), state.until(id)};
}

bool is_alive(pid_t process) {
  std::ifstream stat("/proc/" + std::to_string(process) + "/stat");
  std::string text;
  if (!std::getline(stat, text)) return false;
  const char state = text.at(text.rfind(')') + 2);  // the state follows the process name, which may contain ')'
  return state != 'Z' && state != 'X';
}

std::int64_t ContestState::min_done(int contenders) {
  std::int64_t minimum = std::numeric_limits<std::int64_t>::max();
  for (int id = 0; id < contenders; ++id) minimum = std::min(minimum, done(id));
  return minimum;
}

void ContestState::enter(int id, Deadline until) {
  still_inside(id, until);
  if (overlaps_another(id)) add(overlaps);
}

bool ContestState::inside(int id) {
  if (until(id) <= LeaseClock::now()) return false;
  const auto process = static_cast<pid_t>(life_of(id));
  return process == 0 || is_alive(process);
}

bool ContestState::overlaps_another(int id) {
  for (int other = 0; other < max_contenders; ++other) {
    if (other == id || life_of(other) != 0) continue;
    // The order matters. If we checked this contender first, its lease could expire and pass to the other one between
    // the two checks, and we would report an overlap that never happened.
    if (inside(other) && inside(id)) return true;
  }
  return false;
}

void ContestState::leave(int id) { time_of(id) = 0; }

void contend(const std::string& url, const ContestConfig& config, ContestState& state, int id) {
  Contender(url, config, state, id).run();
}

void contend_in_plain_redis(const std::string& server, const ContestConfig& config, ContestState& state, int id) {
  PlainRedis redis(server);
  Journal journal = journal_of(config, state, id);
  Dice dice(seed_of(id));
  const long long ttl = config.ttl.count();
  for (int i = 0; state.count(ContestState::stop_requested) == 0; ++i) {
    const std::string token = "plain-" + std::to_string(::getpid()) + "-" + std::to_string(i);
    journal.ask(config.key);
    const Deadline until = deadline_in(config.ttl - Millis(2) - config.ttl / 100);
    if (!redis.says_yes("SET %s %s NX PX %lld", config.key.c_str(), token.c_str(), ttl)) {
      journal.note(Journal::refused);
      state.add(ContestState::busy);
      std::this_thread::sleep_for(dice.up_to(longest_rest));
      continue;
    }
    state.enter(id, until);
    journal.note(Journal::granted, until);
    const bool was_held = LeaseClock::now() < until;
    if (was_held) {
      state.page().enter();
      const Deadline end = std::min(until, deadline_in(dice.up_to(longest_work)));
      while (LeaseClock::now() < end) {
      }
      state.page().leave();
    }
    const bool in_time = LeaseClock::now() < until;
    journal.note(in_time ? Journal::releases : Journal::lost, until);
    state.leave(id);
    const bool deleted = redis.says_yes(
        "EVAL %s 1 %s %s", "if redis.call('GET',KEYS[1])==ARGV[1] then return redis.call('DEL',KEYS[1]) end return 0",
        config.key.c_str(), token.c_str());
    if (in_time) journal.note(deleted ? Journal::released : Journal::unclear);
    if (!deleted && LeaseClock::now() < until) state.add(ContestState::lost_early);
    if (was_held) state.add_done(id);
  }
}

Contest::Contest(int contenders, std::function<void(int)> contender, unsigned seed)
    : contender_(std::move(contender)), processes_(static_cast<std::size_t>(contenders)), dice_(seed) {
  for (int which = 0; which < contenders; ++which) start(which);
}

void Contest::start(int which) {
  processes_[static_cast<std::size_t>(which)] =
      std::make_unique<Children>(1, [this, which](int) { contender_(which); });
}

int Contest::await_somebody_inside(ContestState& state) {
  int found = -1;
  const bool somebody = eventually([&] {
    const auto first = static_cast<int>(dice_.one_of(static_cast<unsigned>(processes_.size())));
    for (int i = 0; i < static_cast<int>(processes_.size()) && found < 0; ++i) {
      const int which = (first + i) % static_cast<int>(processes_.size());
      if (state.inside(which)) found = which;
    }
    return found >= 0;
  });
  if (!somebody) throw std::runtime_error("nobody came in for seconds");
  return found;
}

void Contest::stop(int which) {
  const pid_t pid = processes_[static_cast<std::size_t>(which)]->pid(0);
  ::kill(pid, SIGSTOP);
  siginfo_t state{};
  if (::waitid(P_PID, static_cast<id_t>(pid), &state, WSTOPPED | WEXITED | WNOWAIT) != 0) throw_errno("waitid");
}

void Contest::resume(int which) { ::kill(processes_[static_cast<std::size_t>(which)]->pid(0), SIGCONT); }

Millis Contest::pause_inside(ContestState& state, Millis longest) {
  const int which = await_somebody_inside(state);
  stop(which);
  const bool inside = state.inside(which);
  const Millis length = dice_.up_to(longest);
  std::this_thread::sleep_for(length);
  resume(which);
  return inside ? length : Millis(0);
}

bool Contest::kill(int which, ContestState& state) {
  processes_[static_cast<std::size_t>(which)]->kill9(0);
  const bool inside = state.inside(which);
  start(which);
  return inside;
}

bool Contest::anyone_ended() const {
  return std::any_of(processes_.begin(), processes_.end(), [](const auto& process) {
    siginfo_t state{};
    ::waitid(P_PID, static_cast<id_t>(process->pid(0)), &state, WEXITED | WNOHANG | WNOWAIT);
    return state.si_pid != 0;
  });
}

std::string Contest::finish(ContestState& state) {
  state.add(ContestState::stop_requested);
  std::string failures;
  for (std::size_t which = 0; which < processes_.size(); ++which) {
    const int status = processes_[which]->wait()[0];
    if (status != 0) failures += "contender " + std::to_string(which) + ": " + std::to_string(status) + "; ";
  }
  return failures;
}

}  // namespace redlease::inline v0
