#include "tool.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <set>

#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
namespace {

std::string content(const std::string& file) {
  std::ifstream in(file, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

int opened(const std::string& file, int flags) {
  const int descriptor = ::open(file.c_str(), flags | O_CLOEXEC, 0600);
  if (descriptor < 0) throw_errno("open " + file);
  return descriptor;
}

// Returns the write end of a pipe whose read end is already closed.
int pipe_without_reader() {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) throw_errno("pipe2");
  ::close(ends[0]);
  return ends[1];
}

// Returns the write end of a full pipe, so that writing to it blocks. Stores the read end in `unread`, which the caller
// must close later.
int full_pipe(int& unread) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) throw_errno("pipe2");
  const std::string page(4096, 'x');
  while (::write(ends[1], page.data(), page.size()) > 0) {
  }
  ::fcntl(ends[1], F_SETFL, O_WRONLY);
  unread = ends[0];
  return ends[1];
}

// Returns whether to add a longer --op-timeout to this command, because the default of 1 s is too short for a busy
// machine. We do not if the test sets its own, or sets a ttl that is not in minutes, since op_timeout may be at most a
// third of the ttl.
bool takes_longer_timeout(const std::vector<std::string>& arguments) {
  const std::set<std::string> commands{"acquire", "renew", "release", "run", "show", "ls", "wait", "watch", "trace"};
  const auto ttl = std::ranges::find(arguments, "--ttl");
  return !arguments.empty() && commands.contains(arguments[0]) && std::ranges::count(arguments, "--op-timeout") == 0 &&
         (arguments.end() - ttl < 2 || ttl[1].ends_with('m'));
}

std::vector<std::string> environment(const ToolSetup& setup) {
  std::vector<std::string> out;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text(*entry);
    const std::string name = text.substr(0, text.find('='));
    if (!name.starts_with("REDLEASE_") && !setup.env.contains(name)) out.push_back(text);
  }
  if (!setup.url.empty()) out.push_back("REDLEASE_URL=" + setup.url);
  for (const auto& [name, value] : setup.env) out.push_back(name + "=" + value);
  return out;
}

}  // namespace

std::vector<char*> to_argv(std::vector<std::string>& words) {
  std::vector<char*> out;
  out.reserve(words.size() + 1);
  for (std::string& word : words) out.push_back(word.data());
  out.push_back(nullptr);
  return out;
}

Tool::Tool(const std::vector<std::string>& arguments, const ToolSetup& setup) {
  std::ofstream(dir_.path() + "/in", std::ios::binary) << setup.input;
  const int in = opened(dir_.path() + "/in", O_RDONLY);
  const int out = setup.blocked_output  ? full_pipe(unread_)
                  : setup.closed_output ? pipe_without_reader()
                                        : opened(setup.output_file.value_or(dir_.path() + "/out"), O_WRONLY | O_CREAT);
  const int err = opened(dir_.path() + "/err", O_WRONLY | O_CREAT | O_APPEND);
  std::vector<std::string> words{REDLEASE_TOOL}, variables = environment(setup);
  words.insert(words.end(), arguments.begin(), arguments.end());
  if (!setup.exact_arguments && takes_longer_timeout(arguments)) words.insert(words.begin() + 2, "--op-timeout=3s");
  const auto argv = to_argv(words), env = to_argv(variables);

  pid_ = ::fork();
  if (pid_ < 0) throw_errno("fork");
  if (pid_ == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::signal(SIGPIPE, SIG_DFL);
    ::dup2(in, 0);
    ::dup2(out, 1);
    ::dup2(err, 2);
    if (setup.before_exec) setup.before_exec();
    ::execve(argv[0], argv.data(), env.data());
    ::_exit(99);
  }
  for (const int descriptor : {in, out, err}) ::close(descriptor);
}

Tool::~Tool() {
  if (unread_ >= 0) ::close(unread_);
  if (status_) return;
  ::kill(pid_, SIGKILL);
  reap(0);
}

bool Tool::reap(int options) {
  if (status_) return true;
  int status = 0;
  pid_t got = 0;
  do got = ::waitpid(pid_, &status, options);
  while (got < 0 && errno == EINTR);
  if (got == pid_) status_ = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
  return status_.has_value();
}

void Tool::signal(int number) const {
  if (!status_) ::kill(pid_, number);
}

void Tool::drain_output() const {
  std::string page(4096, 0);
  while (::read(unread_, page.data(), page.size()) > 0) {
  }
}

std::string Tool::out() const { return content(dir_.path() + "/out"); }
std::string Tool::err() const { return content(dir_.path() + "/err"); }

ToolResult Tool::wait(Millis limit) {
  if (!eventually([&] { return reap(WNOHANG); }, limit)) {
    ::kill(pid_, SIGKILL);
    reap(0);
  }
  return {*status_, out(), err()};
}

ToolResult run_tool(const std::vector<std::string>& arguments, const ToolSetup& setup, Millis limit) {
  return Tool(arguments, setup).wait(limit);
}

}  // namespace redlease::inline v0
