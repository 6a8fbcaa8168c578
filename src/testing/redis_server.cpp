#include "redlease/testing/redis_server.hpp"

#include <signal.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <optional>
#include <sstream>
#include <stdexcept>

#include "eventually.hpp"
#include "server_launch.hpp"
#include "sockets.hpp"
#include "temp_dir.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

using std::chrono::milliseconds;

constexpr milliseconds process_timeout{20'000};
constexpr milliseconds to_load{60'000};  // much data, on a busy machine

// Makes the server save its data upon SIGTERM.
std::atomic<const char*> on_sigterm{"shutdown-on-sigterm save now force"};
// For Redis 6, which has no such setting but saves if it has a save point: here one that never comes.
constexpr const char* old_on_sigterm = "save 86400 1000000000";

// The server's answer to a PING. Throws std::runtime_error if there is none.
std::string ping(const ServerAddress& server) {
  const TestFd fd = connect_to(server);
  const timeval limit{5, 0};
  ::setsockopt(fd.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  send_all(fd, "PING\r\n");
  std::string reply(256, '\0');
  const ssize_t size = ::recv(fd.get(), reply.data(), reply.size(), 0);
  if (size < 0) throw_errno("recv");
  if (size == 0) throw std::runtime_error("it closed the connection");
  reply.resize(static_cast<std::size_t>(size));
  return reply;
}

// Returns the port that the options set, if they do. As in the server, the last setting counts.
std::optional<std::uint16_t> chosen_port(const RedisServerOptions& options) {
  std::string settings;
  for (const std::string& line : options.config) settings += line + '\n';
  for (const std::string& word : options.arguments)
    settings += word.starts_with("--") ? '\n' + word.substr(2) : ' ' + word;

  std::optional<std::uint16_t> chosen;
  std::istringstream lines(settings);
  for (std::string line; std::getline(lines, line);) {
    std::string name;
    std::string value;
    std::istringstream(line) >> name >> std::quoted(value);
    if (std::uint16_t port = 0; ::strcasecmp(name.c_str(), "port") == 0 && std::istringstream(value) >> port)
      chosen = port;
  }
  return chosen;
}

}  // namespace

class RedisServer::Process {
 public:
  explicit Process(RedisServerOptions options);
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  const std::string& dir() const { return dir_.path(); }
  std::string socket_path() const { return dir() + "/redis.sock"; }
  std::string unix_url() const {
    ServerAddress address;
    address.path = socket_path();
    return address.url();
  }
  std::uint16_t port() const { return port_; }
  pid_t pid();
  bool is_of_this_process() const { return owner_ == ::getpid(); }
  std::string log() const;

  void launch(Await);
  void pause();
  void resume();
  void kill() { end(SIGKILL); }
  void shut_down() { end(SIGTERM); }

 private:
  void write_config() const;
  void await_reply(Await, const ServerLaunch&);
  void signal_all(int signal) const;
  void end(int signal);
  // What waitpid tells within the limit, or 0.
  int await_change(int options, milliseconds limit);
  bool await_exit(milliseconds limit);

  const pid_t owner_{::getpid()};
  const RedisServerOptions options_;
  TempDir dir_;
  std::uint16_t port_{};
  pid_t pid_{-1};
  bool paused_{};
};

RedisServer::Process::Process(RedisServerOptions options) : options_(std::move(options)) {
  try {
    const std::optional<std::uint16_t> chosen = chosen_port(options_);
    for (int attempt = 1;; ++attempt) {
      port_ = chosen ? *chosen : free_port();
      write_config();
      try {
        launch(Await::loaded);
        return;
      } catch (const std::runtime_error&) {
        const std::string why = log();
        const bool collision = !chosen && why.contains("Address already in use");
        const bool old = why.contains("'shutdown-on-sigterm");
        if ((!collision && !old) || attempt == 5) throw;
        if (old) on_sigterm = old_on_sigterm;
        std::filesystem::remove(dir() + "/server.log");
      }
    }
  } catch (...) {
    kill();
    throw;
  }
}

RedisServer::Process::~Process() {
  try {
    kill();
  } catch (const std::runtime_error&) {
    // The kernel will end it with this thread.
  }
}

void RedisServer::Process::write_config() const {
  std::ofstream out(dir() + "/redis.conf");
  out << "bind 127.0.0.1\nport " << port_ << "\nunixsocket " << std::quoted(socket_path()) << "\ndir "
      << std::quoted(dir()) << "\nsave \"\"\nappendonly no\n"
      << on_sigterm.load() << "\ndaemonize no\nlogfile \"\"\n";
  for (const std::string& line : options_.config) out << line << '\n';
  if (!out.flush()) throw std::runtime_error("cannot write " + dir() + "/redis.conf");
}

void RedisServer::Process::launch(Await await) {
  std::vector<std::string> arguments{dir() + "/redis.conf"};
  arguments.insert(arguments.end(), options_.arguments.begin(), options_.arguments.end());
  const ServerLaunch server(options_.program, arguments, dir() + "/server.log");
  pid_ = server.pid();
  await_reply(await, server);
}

void RedisServer::Process::await_reply(Await await, const ServerLaunch& server) {
  std::string last;
  const auto up = [&] {
    if (await_exit(milliseconds(0))) return true;
    try {
      // Whatever else it answers shows that it is up: that it wants a password, or is a stale replica.
      last = ping(unix_url());
      return await == Await::answer || !last.starts_with("-LOADING");
    } catch (const std::runtime_error& e) {
      last = e.what();
      return false;
    }
  };
  const bool answered = eventually(up, process_timeout) || (last.starts_with("-LOADING") && eventually(up, to_load));
  if (answered && pid_ > 0) return;
  if (answered) server.expect_program();
  const std::string text = log();
  throw std::runtime_error(
      "redlease::RedisServer: " +
      (answered ? std::string("the server ended while it started") : "the server did not come up: " + last) +
      "; its log ends with\n" + text.substr(text.size() - std::min<std::size_t>(text.size(), 2000)));
}

std::string RedisServer::Process::log() const {
  std::ifstream in(dir() + "/server.log");
  return {std::istreambuf_iterator<char>(in), {}};
}

void RedisServer::Process::signal_all(int signal) const {
  if (pid_ <= 0) throw std::logic_error("redlease::RedisServer: the server is down");
  ::kill(-pid_, signal);  // the group, for the children with which it saves
}

int RedisServer::Process::await_change(int options, milliseconds limit) {
  int status = 0;
  eventually(
      [&] {
        const pid_t changed = ::waitpid(pid_, &status, WNOHANG | options);
        const bool collected = changed < 0 && errno == ECHILD;  // by the program, or as it ignores SIGCHLD
        if (changed <= 0) status = 0;
        if (collected || (changed > 0 && (WIFEXITED(status) || WIFSIGNALED(status)))) pid_ = -1;
        return changed > 0 || collected;
      },
      limit);
  return status;
}

bool RedisServer::Process::await_exit(milliseconds limit) {
  if (pid_ > 0) await_change(0, limit);
  return pid_ < 0;
}

// Looks whether it has ended by itself.
pid_t RedisServer::Process::pid() {
  if (is_of_this_process()) await_exit(milliseconds(0));
  return pid_;
}

void RedisServer::Process::pause() {
  if (pid() > 0 && paused_) return;
  signal_all(SIGSTOP);
  if (!WIFSTOPPED(await_change(WUNTRACED, process_timeout))) {
    throw std::runtime_error("redlease::RedisServer: the server did not stop");
  }
  paused_ = true;
}

void RedisServer::Process::resume() {
  if (pid_ < 0) return;
  if (!paused_ && !WIFSTOPPED(await_change(WUNTRACED, milliseconds(0)))) return;  // nor has anybody else stopped it
  signal_all(SIGCONT);
  if (!WIFCONTINUED(await_change(WCONTINUED, process_timeout)) && pid_ > 0) {
    throw std::runtime_error("redlease::RedisServer: the server did not go on");
  }
  paused_ = false;
}

void RedisServer::Process::end(int signal) {
  paused_ = false;
  if (pid_ < 0) return;
  signal_all(signal);
  signal_all(SIGCONT);  // a paused one heeds SIGTERM only then
  if (!await_exit(process_timeout)) throw std::runtime_error("redlease::RedisServer: the server did not end");
}

RedisServer::RedisServer(const RedisServerOptions& options) : process_(std::make_unique<Process>(options)) {}

RedisServer::~RedisServer() {
  if (!process_->is_of_this_process()) (void)process_.release();  // a forked child leaves the server alone
}

std::string RedisServer::url() const { return "redis://127.0.0.1:" + std::to_string(port()); }
std::string RedisServer::unix_url() const { return process_->unix_url(); }
std::uint16_t RedisServer::port() const noexcept { return process_->port(); }
std::string RedisServer::socket_path() const { return process_->socket_path(); }
const std::string& RedisServer::dir() const noexcept { return process_->dir(); }
int RedisServer::pid() const noexcept { return process_->pid(); }
std::string RedisServer::log() const { return process_->log(); }

void RedisServer::pause() { process_->pause(); }
void RedisServer::resume() { process_->resume(); }
void RedisServer::kill() { process_->kill(); }
void RedisServer::shut_down() { process_->shut_down(); }

void RedisServer::restart() {
  kill();
  std::filesystem::remove(dir() + "/dump.rdb");
  std::filesystem::remove_all(dir() + "/appendonlydir");
  std::filesystem::remove(dir() + "/appendonly.aof");  // of Redis 6
  process_->launch(Await::loaded);
}

void RedisServer::restart_with_data(Await await) {
  shut_down();
  process_->launch(await);
}

}  // namespace redlease::inline v0
