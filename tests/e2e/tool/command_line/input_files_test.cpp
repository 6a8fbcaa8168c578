// Tests how the tool uses the files that its command line names, such as passwords, certificates and the output of
// trace. Such a file may be a pipe, which can be read only once and can block.
#include "cli/input/input_file.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>

#include "cli/base/exit_code.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "framework/test_kit.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Words = std::vector<std::string>;

constexpr int spare = 9;  // a file descriptor that is otherwise unused

// Returns a before_exec hook that gives the tool a pipe, or a socket, as its descriptor `number`. The tool can read
// `content` from it once, and then gets end of file.
std::function<void()> pipe_at_descriptor(int number, const std::string& content, bool socket = false) {
  int ends[2];
  if ((socket ? ::socketpair(AF_UNIX, SOCK_STREAM, 0, ends) : ::pipe(ends)) != 0) throw_errno("pipe");
  for (const int end : ends) ::fcntl(end, F_SETFD, FD_CLOEXEC);
  if (::write(ends[1], content.data(), content.size()) != static_cast<ssize_t>(content.size())) throw_errno("write");
  ::close(ends[1]);
  return [number, from = ends[0]] {  // stays open until the test process exits
    // If the two descriptors are the same, dup2() does nothing, so clear the close-on-exec flag by hand.
    if (from == number) ::fcntl(number, F_SETFD, 0);
    ::dup2(from, number);
  };
}

bool has_open(pid_t process, const std::string& file) {
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/" + std::to_string(process) + "/fd", ignored)) {
    if (std::filesystem::read_symlink(entry.path(), ignored) == file) return true;
  }
  return false;
}

class ToolInput : public ::testing::Test {
 protected:
  ToolInput() {
    raw_.command({"ACL", "SETUSER", "strong", "on", ">p@ss w:rd", "~*", "&*", "+@all"});
    lease_.emplace(client_.try_acquire<Lease>("nightly", {.ttl = Millis(600'000)}).lease().value());
  }
  // Runs the tool as the user "strong", and tells it to read the password from `file`.
  ToolResult run(Words arguments, const std::string& file, ToolSetup setup = {}) const {
    setup.url = url();
    setup.env["REDLEASE_PASSWORD_FILE"] = file;
    return run_tool(arguments, setup);
  }
  std::string url() const { return "unix://strong@" + server_.socket_path(); }
  std::string file(const std::string& name) const { return server_.dir() + "/" + name; }

  const std::string password_{"p@ss w:rd"};
  RedisServer server_;
  RawClient raw_{server_.unix_url()};
  Client client_{server_.unix_url()};
  std::optional<Lease> lease_;
};

TEST_F(ToolInput, PasswordIsReadOnceFromAnyReadableFile) {
  // These commands open different numbers of connections, and each connection needs the password.
  for (const Words& command : {Words{"show", "nightly"}, Words{"ls"}, Words{"trace", "nightly", "--for", "200ms"},
                               Words{"run", "other", "--", "true"}}) {
    const auto from_pipe = run(command, "/dev/fd/9", {.before_exec = pipe_at_descriptor(spare, password_ + "\n")});
    EXPECT_EQ(from_pipe.exit, 0) << command[0] << from_pipe.err;
    EXPECT_EQ(run(command, "/dev/stdin", {.before_exec = pipe_at_descriptor(0, password_)}).exit, 0) << command[0];
    EXPECT_EQ(run(command, "/dev/stdin", {.before_exec = pipe_at_descriptor(0, password_, true)}).exit, 0)
        << command[0];
    EXPECT_EQ(run(command, "/dev/stdin", {.input = password_ + "\r\n"}).exit, 0) << command[0];
  }
}

TEST_F(ToolInput, RegularPasswordFileIsReadAgainAfterARotation) {
  std::ofstream(file("password")) << password_ << "\n";
  Tool tool({"run", "nightly", "--wait", "1m", "--password-file", file("password"), "--", "true"}, {.url = url()});
  ASSERT_TRUE(eventually([&] { return !client_.inspect("nightly").value().waiting.empty(); }, 10s));
  std::ofstream rewritten(file("password"));  // the file stays empty until we write to it below
  raw_.command({"ACL", "SETUSER", "strong", "resetpass", ">next"});
  raw_.command({"CLIENT", "KILL", "USER", "strong"});
  ASSERT_TRUE(eventually([&] { return !raw_.command({"ACL", "LOG"}).elements.empty(); }, 10s));
  rewritten << "next" << std::endl;
  lease_.reset();
  EXPECT_EQ(tool.wait().exit, 0) << tool.err();
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolInput, APasswordMayComeLateIntoANamedPipe) {
  ASSERT_EQ(::mkfifo(file("fifo").c_str(), 0600), 0);
  Tool tool({"ls", "--password-file", file("fifo")}, {.url = url()});
  ASSERT_TRUE(eventually([&] { return has_open(tool.pid(), file("fifo")); }, 10s));
  std::ofstream(file("fifo")) << password_ << "\n";
  EXPECT_EQ(tool.wait().exit, 0) << tool.err();
}

TEST_F(ToolInput, InputAfterPasswordGoesToCommand) {
  const auto result = run({"run", "other", "--", "cat"}, "/dev/stdin",
                          {.before_exec = pipe_at_descriptor(0, password_ + "\nfirst\nsecond\n")});
  EXPECT_EQ(result.out, "first\nsecond\n") << result.err;
}

TEST_F(ToolInput, APipeThatHasBeenReadIsNotHandedToTheCommand) {
  const auto result = run({"run", "other", "--", "sh", "-c", "echo \"<$REDLEASE_PASSWORD_FILE>\"; env"}, "/dev/fd/9",
                          {.before_exec = pipe_at_descriptor(spare, password_)});
  EXPECT_TRUE(result.out.starts_with("<>\n")) << result.out << result.err;
  EXPECT_EQ(result.out.find(password_), std::string::npos);
}

TEST_F(ToolInput, CommandInheritsAllDescriptorsButThatOfThePassword) {
  std::ofstream(file("password")) << password_ << "\n";
  for (const char* const path : {"/dev/fd/99", "/dev//fd/./99"}) {
    const auto open_files = [password = file("password"), other = pipe_at_descriptor(spare, "other")] {
      other();
      const int opened = ::open(password.c_str(), O_RDONLY);
      ::dup2(opened, 99);
    };
    const auto result =
        run({"run", "other", "--", "cat", "/dev/fd/9", "/dev/fd/99"}, path, {.before_exec = open_files});
    EXPECT_EQ(result.out, "other") << path << ": " << result.err;
  }
}

TEST_F(ToolInput, ASignalEndsTheWaitForAPassword) {
  ASSERT_EQ(::mkfifo(file("fifo").c_str(), 0600), 0);
  for (Words arguments : {Words{"ls"}, Words{"show", "nightly"}}) {
    arguments.insert(arguments.end(), {"--password-file", file("fifo")});
    Tool tool(arguments, {.url = url()});
    ASSERT_TRUE(eventually([&] { return has_open(tool.pid(), file("fifo")); }, 10s));
    tool.signal(SIGTERM);
    EXPECT_EQ(tool.wait().exit, -SIGTERM) << tool.err();
  }
}

TEST_F(ToolInput, AFileWithoutAPasswordIsAUsageError) {
  std::ofstream(file("empty")) << "\nsecond\n";
  for (const std::string& path : {file("empty"), file("absent"), server_.dir(), std::string("/dev/null")}) {
    const auto result = run({"show", "nightly"}, path);
    EXPECT_EQ(result.exit, 64) << path;
    EXPECT_NE(result.err.find(path), std::string::npos) << result.err;
  }
  // An invalid URL is a usage error at once. The tool does not wait for a password that it could not use.
  const auto result = run_tool({"ls", "--url", "foo", "--password-file", file("absent")});
  EXPECT_EQ(result.exit, 64);
  EXPECT_NE(result.err.find("not a server URL"), std::string::npos) << result.err;
}

TEST_F(ToolInput, APasswordInAFileAndInAVariableIsAUsageError) {
  const auto result =
      run({"show", "nightly"}, "/dev/stdin", {.env = {{"REDLEASE_PASSWORD", password_}}, .input = password_});
  EXPECT_EQ(result.exit, 64);
  EXPECT_NE(result.err.find("given twice: in a file, and in REDLEASE_PASSWORD"), result.err.npos) << result.err;
}

TEST_F(ToolInput, CertificatesAreReadOnceTooWhereTheyComeThroughAPipe) {
  const testing_support::TlsRedisServer secure;
  Client client(secure.url(), secure.options());
  const LeaseGuard lease(client, "nightly", {.ttl = Millis(600'000)});
  std::ifstream in(secure.options().tls.ca_file, std::ios::binary);
  const std::string authority((std::istreambuf_iterator<char>(in)), {});
  const auto result = run_tool({"ls", "--tls-ca", "/dev/fd/9"},
                               {.url = secure.url(), .before_exec = pipe_at_descriptor(spare, authority)});
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_NE(result.out.find("nightly"), std::string::npos) << result.out;
}

TEST_F(ToolInput, BlockedTraceOutputDoesNotBlockSignals) {
  ASSERT_EQ(::mkfifo(file("fifo").c_str(), 0600), 0);
  const int reader = ::open(file("fifo").c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  ::fcntl(reader, F_SETPIPE_SZ, 4096);  // smaller than the SVG, so the tool blocks while it writes
  Tool tool({"trace", "nightly", "--for", "100ms", "--output", file("fifo")}, {.url = server_.unix_url()});
  int waiting = 0;
  ASSERT_TRUE(eventually([&] { return ::ioctl(reader, FIONREAD, &waiting) == 0 && waiting > 0; }, 10s));
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait(Millis(10'000)).exit, -SIGTERM);
  ::close(reader);
}

// Reads the file with the given method of InputFile. Returns the error message, or "none" if it succeeds.
template <class Read>
std::string complaint(const std::string& path, Millis limit, Read read) {
  try {
    cli::InputFile file(path, limit);
    (file.*read)();
  } catch (const cli::Failure& failure) {
    return failure.what();
  }
  return "none";
}

TEST(InputFile, InputFileIsReadWithinTimeAndSizeLimits) {
  using cli::InputFile;
  const TempDir directory;
  const std::string fifo = directory.path() + "/fifo", large = directory.path() + "/large";
  ASSERT_EQ(::mkfifo(fifo.c_str(), 0600), 0);
  const std::string late = fifo + " could not be read: timed out after 200 ms";
  EXPECT_EQ(complaint(fifo, Millis(200), &InputFile::first_line), late);
  const int writer = ::open(fifo.c_str(), O_RDWR | O_CLOEXEC);
  ASSERT_EQ(::write(writer, "half", 4), 4);
  EXPECT_EQ(complaint(fifo, Millis(200), &InputFile::first_line), late);
  ::close(writer);
  std::ofstream(large) << std::string(2 << 20, 'x');
  EXPECT_EQ(complaint(large, forever, &InputFile::first_line),
            large + " could not be read: its first line is longer than 64 KiB");
  EXPECT_EQ(complaint(large, forever, &InputFile::all), large + " could not be read: it is larger than 1 MiB");
}

}  // namespace
}  // namespace redlease
