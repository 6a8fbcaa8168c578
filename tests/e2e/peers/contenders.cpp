#include "contenders.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <thread>

#include "framework/test_kit.hpp"
#include "holder_log.hpp"

namespace redlease::inline v0 {
namespace {

std::string content(const std::string& file, std::streamoff from_end = 0) {
  std::ifstream in(file, std::ios::binary);
  if (from_end != 0 && !in.seekg(-from_end, std::ios::end)) {  // the file is shorter, so read all of it
    in.clear();
    in.seekg(0);
  }
  return {std::istreambuf_iterator<char>(in), {}};
}

// Replaces this process with the program, with its input and output redirected to files. Throws if that fails.
void exec_program(std::vector<std::string> words, const std::string& input, const std::string& output) {
  const int in = ::open(input.c_str(), O_RDONLY | O_CLOEXEC);
  const int out = ::open(output.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (in < 0 || out < 0) throw_errno("open " + input);
  ::dup2(in, STDIN_FILENO);
  ::dup2(out, STDOUT_FILENO);
  ::dup2(out, STDERR_FILENO);
  std::vector<char*> argv;
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  ::execvp(argv[0], argv.data());
  throw_errno("exec " + words[0]);
}

pid_t parent_of(pid_t process) {
  std::ifstream status("/proc/" + std::to_string(process) + "/status");
  for (std::string word; status >> word;) {
    pid_t parent = 0;
    if (word == "PPid:" && status >> parent) return parent;
  }
  return 0;
}

}  // namespace

Contenders::Contenders(std::vector<Contender> who, unsigned seed, Millis ttl) : ttl_(ttl), random_(seed) {
  std::ofstream(file("holder_log")).flush();
  for (Contender& each : who) runners_.push_back({std::move(each)});
  for (std::size_t i = 0; i < runners_.size(); ++i) start(i);
}

void Contenders::start(std::size_t which) {
  Runner& runner = runners_[which];
  const std::string input = file("input" + std::to_string(which));
  std::ofstream(input) << "contend " << random_() % 1'000'000 << ' ' << file("holder_log") << '\n';
  std::vector<std::string> words = runner.who.command;
  words.insert(words.end(), {std::to_string(server_.port()), "mutex:contest", std::to_string(ttl_.count())});
  runner.process =
      std::make_unique<Children>(1, [&](int) { exec_program(words, input, file("output" + std::to_string(which))); });
  names_[runner.process->pid(0)] = runner.who.name;
}

bool Contenders::pause_or_kill_holder() {
  pid_t inside = 0;
  constexpr std::streamoff several_lines = 400;
  if (!eventually([&] { return (inside = last_holder(content(file("holder_log"), several_lines))) != 0; }))
    return false;
  const auto runner =
      std::find_if(runners_.begin(), runners_.end(), [&](const Runner& s) { return s.process->pid(0) == inside; });
  if (runner == runners_.end()) {
    // The holder is a command that `redlease run` started. Kill that tool, if both processes still exist.
    const pid_t tool = parent_of(inside);
    const pid_t starter = tool > 1 ? parent_of(tool) : 0;
    if (!names_.contains(starter)) return false;
    ::kill(tool, SIGKILL);
    ++kills_;
  } else if (random_() % 3 == 0) {
    runner->process->kill9(0);
    ++kills_;
    start(static_cast<std::size_t>(runner - runners_.begin()));
  } else {
    ::kill(inside, SIGSTOP);
    std::this_thread::sleep_for(Millis(random_() % static_cast<unsigned>(ttl_.count() * 3 / 2)));
    ::kill(inside, SIGCONT);
    ++pauses_;
  }
  return true;
}

std::string Contenders::output() const {
  std::string text = content(file("holder_log"));
  text.resize(text.rfind('\n') + 1);
  return text;
}

std::map<std::string, int> Contenders::hold_counts(const std::map<pid_t, int>& by_process) const {
  std::map<std::string, int> result;
  for (const Runner& runner : runners_) result[runner.who.name] = 0;
  for (const auto& [process, count] : by_process) {
    const auto name = names_.find(process);
    result[name == names_.end() ? "redlease run" : name->second] += count;
  }
  return result;
}

std::string Contenders::unexpected_exits() const {
  std::string text;
  for (std::size_t i = 0; i < runners_.size(); ++i) {
    siginfo_t state{};
    ::waitid(P_PID, static_cast<id_t>(runners_[i].process->pid(0)), &state, WEXITED | WNOHANG | WNOWAIT);
    if (state.si_pid != 0)
      text += runners_[i].who.name + " ended: " + content(file("output" + std::to_string(i))) + '\n';
  }
  return text;
}

}  // namespace redlease::inline v0
