#include "recording.hpp"

#include <chrono>
#include <cstdlib>
#include <iomanip>
#include <sstream>
#include <thread>

namespace bench {
namespace {

// `1700000000.123456 [0 127.0.0.1:5000] "GET" "key"`. The library's arguments are printable here.
Command parse_monitor_line(const std::string& line) {
  std::istringstream fields(line);
  std::string source;
  std::getline(fields, source, ']');
  if (source.ends_with(" lua")) return {};
  Command command;
  for (std::string argument; fields >> std::quoted(argument);) command.push_back(argument);
  return command;
}

// The server refuses a request after its deadline. That is the first argument near the present, in microseconds.
void extend_deadline(Command& command) {
  constexpr long long hour = 3'600'000'000;
  const auto now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
  for (std::string& argument : command) {
    char* end = nullptr;
    const long long time = std::strtoll(argument.c_str(), &end, 10);
    if (*end != '\0' || time < now - hour || time > now + hour) continue;
    argument = std::to_string(time + hour);
    return;
  }
}

// A quorum returns before its slowest server has executed the request.
void wait_for_stragglers() { std::this_thread::sleep_for(std::chrono::milliseconds(50)); }

}  // namespace

std::vector<Command> record_commands(const redlease::RedisServer& server, const std::function<void()>& work) {
  const Command end_marker{"ECHO", "end"};
  Connection control(server.socket_path()), monitor(server.socket_path());
  monitor.call({"MONITOR"});
  work();
  control.call(end_marker);
  std::vector<Command> commands;
  for (Command command; (command = parse_monitor_line(monitor.receive()->str)) != end_marker;) {
    if (!command.empty()) commands.push_back(command);
  }
  return commands;
}

std::vector<Cycle> record_cycles(const redlease::RedisServer& server, std::size_t count,
                                 const std::function<void(std::size_t)>& cycle) {
  cycle(0);  // connects and loads the scripts
  wait_for_stragglers();
  auto commands = record_commands(server, [&] {
    for (std::size_t i = 0; i < count; ++i) cycle(i);
    wait_for_stragglers();
  });
  std::erase_if(commands, [](const Command& command) { return command[0] != "EVALSHA"; });
  std::vector<Cycle> cycles;
  for (Command& command : commands) {
    if (command[1] == commands[0][1]) cycles.emplace_back();  // the digest of the acquire script
    extend_deadline(command);
    cycles.back().push_back(encode(command));
  }
  require(cycles.size() == count, "the recording does not have one acquire per cycle");
  return cycles;
}

}  // namespace bench
