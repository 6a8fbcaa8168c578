// Tests that an idle `run` does not read the machine's other processes. It counts the tool's calls of read(), which a
// busy machine can only make fewer.
#include <sys/prctl.h>
#include <sys/wait.h>

#include <chrono>
#include <thread>

#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Idle processes, each of which leads a session.
class Strangers {
 public:
  explicit Strangers(int count) {
    for (int i = 0; i < count; ++i) {
      const pid_t id = ::fork();
      if (id > 0) ids_.push_back(id);
      if (id != 0) continue;
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::setsid();
      ::execlp("sleep", "sleep", "120", nullptr);
      ::_exit(1);
    }
  }
  ~Strangers() {
    for (const pid_t id : ids_) ::kill(id, SIGKILL);
    for (const pid_t id : ids_) ::waitpid(id, nullptr, 0);
  }
  Strangers(const Strangers&) = delete;
  Strangers& operator=(const Strangers&) = delete;

 private:
  std::vector<pid_t> ids_;
};

long reads_of(pid_t process) {
  const std::string io = read_proc_file(process, "io");
  return std::stol(io.substr(io.find("syscr:") + 6));
}

TEST_F(ToolRun, IdleToolDoesNotReadOtherProcesses) {
  if (!std::filesystem::exists("/proc/thread-self/children") || !std::filesystem::exists("/proc/self/io"))
    GTEST_SKIP() << "this kernel does not list a process's children, or does not count its reads";
  const Strangers strangers(1'000);
  REDLEASE_RUNNING(tool, {}, "echo $$ > $D/pid; exec sleep 120");
  const auto begun = std::chrono::steady_clock::now();
  const long before = reads_of(tool.pid());
  std::this_thread::sleep_for(3s);
  const long reads = reads_of(tool.pid()) - before;
  EXPECT_LT(reads, 500 * ((std::chrono::steady_clock::now() - begun) / 1s));
  ::kill(child, SIGKILL);
}

}  // namespace
}  // namespace redlease
