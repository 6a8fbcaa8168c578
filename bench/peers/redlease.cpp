// redlease itself. README.md says what a driver does.
//   peer_redlease [unfenced|unawaited] <port> <key> <ttl>
//   peer_redlease inside <file>    as the command of `redlease run`: tells a few times that it is inside
#include "redlease/redlease.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <exception>
#include <functional>
#include <optional>
#include <random>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "../event_loop.hpp"
#include "driver.hpp"

namespace {

using namespace std::chrono_literals;
using bench::now_ns;
using std::chrono::microseconds;

class Log {
 public:
  explicit Log(const std::string& file) : file_(::open(file.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC)) {
    if (file_ < 0) throw std::runtime_error("cannot write to " + file);
  }
  ~Log() { ::close(file_); }
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  void report(const std::string& what, std::int64_t now, std::int64_t until = 0) const {
    std::string line = what + ' ' + std::to_string(::getpid()) + ' ' + std::to_string(now);
    if (until != 0) line += ' ' + std::to_string(until);
    line += '\n';
    if (::write(file_, line.data(), line.size()) != static_cast<ssize_t>(line.size())) {
      throw std::runtime_error("a line could not be written");
    }
  }

 private:
  int file_;
};

class Contender {
 public:
  Contender(redlease::Client& client, redlease::LeaseKey key, redlease::Millis ttl, unsigned seed,
            const std::string& file)
      : client_(client), key_(std::move(key)), ttl_(ttl), random_(seed), log_(file) {}

  [[noreturn]] void run() {
    for (;;) {
      redlease::LeaseOptions options{.ttl = ttl_, .op_timeout = ttl_ / 3};
      if (random_() % 4 == 0) options.wait = ttl_ / 3;
      // All else means "later": busy, not_a_lease (symfony/lock keeps a sorted set there), a limit that passed in a
      // pause.
      auto lease = client_.try_acquire<redlease::Lease>(key_, options).lease();
      if (lease) {
        hold(*lease);
      } else {
        std::this_thread::sleep_for(up_to(3ms));
      }
    }
  }

 private:
  microseconds up_to(microseconds maximum) {
    return microseconds(std::uniform_int_distribution<microseconds::rep>(0, maximum.count())(random_));
  }

  static std::int64_t until(const redlease::Lease& lease) {
    const std::int64_t now = now_ns();
    return now + (lease.deadline() - redlease::LeaseClock::now()) / std::chrono::nanoseconds(1);
  }

  void hold(redlease::Lease& lease) {
    std::int64_t valid = until(lease);
    log_.report("in", now_ns(), valid);
    if (lease.held()) std::this_thread::sleep_for(up_to(500us));
    bool ours = true;
    if (random_() % 4 == 0) {
      const auto outcome = lease.renew();
      ours = outcome != redlease::RenewOutcome::lost;
      if (outcome == redlease::RenewOutcome::renewed) {
        valid = until(lease);
        log_.report("in", now_ns(), valid);
      }
    }
    log_.report("out", now_ns());
    if (ours) ours = lease.release() != redlease::ReleaseOutcome::not_held;
    if (!ours && now_ns() < valid) log_.report("lost_lease", now_ns());
  }

  redlease::Client& client_;
  const redlease::LeaseKey key_;
  const redlease::Millis ttl_;
  std::minstd_rand random_;
  const Log log_;
};

// Nobody tells a command until when the lease is valid: it is killed in time. So it claims moments, not a time to come.
void be_inside(const std::string& file) {
  const Log log(file);
  for (int i = 0; i < 5; ++i) {
    const std::int64_t now = now_ns();
    log.report("in", now, now + 1);
    std::this_thread::sleep_for(200us);
  }
  log.report("out", now_ns());
}

redlease::Commands read_balance(const std::string& account) { return {{"HGET", account, "balance"}}; }

auto add_one_to(const std::string& account) {
  return [account](const redlease::Replies& old) -> redlease::Commands {
    return {{"HSET", account, "balance", old[0].integer_or(0) + 1}};
  };
}

redlease::LeaseOptions options_for(const bench::Updates& line, redlease::LeaseOptions options) {
  if (line.accounts < line.threads) options.wait = redlease::forever;
  return options;
}

// Each caller stands for a thread of the line `updates`, and starts its next update from the handler of its last one.
bench::Numbers update_asynchronously(const redlease::Client& client, const std::string& key, const bench::Updates& line,
                                     const redlease::LeaseOptions& options) {
  bench::EventLoop loop;
  const redlease::AsyncClient async(client, loop.post());
  bench::Numbers done(line.accounts);
  std::size_t in_flight = 0;
  std::function<void(std::size_t)> start = [&](std::size_t caller) {
    const auto on_end = [&, caller](std::exception_ptr exception, redlease::Result<redlease::Replies> result) {
      if (exception) std::rethrow_exception(exception);
      result.value();
      --in_flight;
      ++done[caller % line.accounts];
      if (now_ns() < line.end) start(caller);
    };
    const std::string account = line.account_of(key, caller);
    ++in_flight;
    async.update(account + ":lock", read_balance(account), add_one_to(account), options, on_end);
  };
  for (std::size_t caller = 0; caller < line.threads; ++caller) start(caller);
  loop.run_while([&] { return in_flight > 0; });
  return done;
}

// The measurements use a LeaseGuard, because RedMutex and redis-semaphore also pay for renewing in the background.
void run(const std::string& port, const redlease::LeaseKey& key, const redlease::LeaseOptions& options) {
  redlease::Client client("redis://127.0.0.1:" + port);
  const auto cycles = [&](std::istream& words) {
    std::size_t maximum = 0;
    words >> maximum;
    return bench::time_each(
        maximum, [&] { const redlease::LeaseGuard lease(client, bench::next_free_key(key.str()), options); });
  };
  const auto threads = [&](std::istream& words) {
    std::size_t count = 0;
    std::int64_t end = 0;
    words >> count >> end;
    return bench::count_cycles(count, end, [&](std::size_t thread) {
      const redlease::LeaseGuard lease(client, bench::next_free_key(key.str() + ':' + std::to_string(thread)), options);
    });
  };
  const auto turns = [&](std::istream& words) {
    redlease::LeaseOptions waiting = options;
    waiting.wait = redlease::forever;
    std::optional<redlease::LeaseGuard> lease;
    const auto acquire = [&] { lease.emplace(client, key, waiting); };
    return bench::take_turns(words, acquire, [&] { lease.reset(); });
  };
  const auto updates = [&](std::istream& words) {
    const bench::Updates line(words);
    const redlease::LeaseOptions own = options_for(line, options);
    return line.count(key.str(), [&](std::size_t, const std::string& account) {
      client.update(account + ":lock", read_balance(account), add_one_to(account), own).value();
    });
  };
  const auto async_updates = [&](std::istream& words) {
    const bench::Updates line(words);
    return update_asynchronously(client, key.str(), line, options_for(line, options));
  };
  const auto reads = [&](std::istream& words) {
    std::size_t maximum = 0;
    words >> maximum;
    return bench::time_each(maximum, [&] {
      if (client.read({{"GET", key.str()}}).value()[0].is_nil()) throw std::runtime_error("the key is missing");
    });
  };
  const auto contend = [&](std::istream& words) -> bench::Numbers {
    unsigned seed = 0;
    std::string file;
    words >> seed >> file;
    Contender(client, key, options.ttl, seed, file).run();
  };
  const std::string version = std::to_string(REDLEASE_VERSION_MAJOR) + '.' + std::to_string(REDLEASE_VERSION_MINOR) +
                              '.' + std::to_string(REDLEASE_VERSION_PATCH);
  std::string name = "redlease " + version;
  if (!options.fenced) name += ", no fence";
  if (!options.await_release) name += ", `await_release = false`";
  bench::drive(name, {{"cycles", cycles},
                      {"threads", threads},
                      {"turns", turns},
                      {"updates", updates},
                      {"async_updates", async_updates},
                      {"reads", reads},
                      {"contend", contend}});
}

}  // namespace

int main(int argc, char** argv) {
  try {
    if (argc == 3 && std::string_view(argv[1]) == "inside") {
      be_inside(argv[2]);
    } else if (argc == 4) {
      run(argv[1], redlease::LeaseKey(argv[2]), {.ttl = redlease::Millis(std::stoi(argv[3]))});
    } else if (argc == 5 && std::string_view(argv[1]) == "unfenced") {
      run(argv[2], redlease::LeaseKey(argv[3]), {.ttl = redlease::Millis(std::stoi(argv[4])), .fenced = false});
    } else if (argc == 5 && std::string_view(argv[1]) == "unawaited") {
      run(argv[2], redlease::LeaseKey(argv[3]), {.ttl = redlease::Millis(std::stoi(argv[4])), .await_release = false});
    } else {
      std::cerr << "usage: peer_redlease [unfenced|unawaited] <port> <key> <ttl>, or inside <file>\n";
      return 2;
    }
    return 0;
  } catch (const std::exception& e) {
    std::cerr << "peer_redlease: " << e.what() << '\n';
    return 1;
  }
}
