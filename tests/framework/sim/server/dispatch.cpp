// Parses a client's bytes into commands, checks whether each command may run, and runs it.
#include <fnmatch.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "redlease/detail/base/number.hpp"
#include "state.hpp"

namespace redlease::sim {

std::string resp::header(char type, std::int64_t number) {
  char text[24]{type};
  char* end = std::to_chars(text + 1, text + 22, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  return {text, end};
}

std::string resp::bulk(std::string_view text) {
  std::string reply = header('$', std::ssize(text));
  reply.reserve(reply.size() + text.size() + 2);
  reply.append(text).append("\r\n");
  return reply;
}

std::string resp::bulks(const std::vector<std::string>& texts) {
  std::string reply = array(texts.size());
  for (const std::string& text : texts) reply += bulk(text);
  return reply;
}

std::string resp::error(std::string_view text) { return fmt::format("-{}\r\n", text); }

void not_simulated(Words words) {
  std::string text = "ERR not simulated:";
  for (const std::string_view word : words) text += fmt::format(" {}", word);
  throw CommandError{text};
}

std::int64_t to_integer(std::string_view text) {
  if (const auto number = detail::number_in<std::int64_t>(text)) return *number;
  throw CommandError{"ERR value is not an integer or out of range"};
}

std::string to_text(double number) {
  char text[32];
  return {text, std::to_chars(text, std::end(text), number, std::chars_format::general, 17).ptr};
}

bool matches(std::string_view glob, const std::string& text) {
  return ::fnmatch(std::string(glob).c_str(), text.c_str(), 0) == 0;
}

namespace {

// A line that does not begin with '*' is an inline command, as typed into telnet. Quotes are not simulated.
const char* parse_inline_command(const char* at, const char* end, std::vector<std::string_view>& words) {
  const char* const newline = std::find(at, end, '\n');
  if (newline == end) return nullptr;
  std::string_view line(at, newline);
  if (line.ends_with('\r')) line.remove_suffix(1);
  while (!line.empty()) words.push_back(detail::take_word(line));
  return newline + 1;
}

// Parses the command at `at` into `words`. Returns a pointer past its end, or null if the command is incomplete.
const char* parse_command(const char* at, const char* end, bool logged_in, std::vector<std::string_view>& words) {
  const auto read_length = [&](char type) -> long {
    const auto* const newline = static_cast<const char*>(std::memchr(at, '\n', static_cast<std::size_t>(end - at)));
    if (newline == nullptr) return -1;
    const long length = std::strtol(at + 1, nullptr, 10);
    if (*at != type || length < (type == '*' ? 1 : 0)) throw CommandError{"ERR Protocol error: invalid length"};
    at = newline + 1;
    return length;
  };
  words.clear();
  if (at != end && *at != '*') return parse_inline_command(at, end, words);
  long count = read_length('*');
  if (count < 0) return nullptr;
  if (count > 10 && !logged_in) throw CommandError{"ERR Protocol error: unauthenticated multibulk length"};
  for (; count > 0; --count) {
    const long length = read_length('$');
    if (length < 0 || end - at - 2 < length) return nullptr;
    words.emplace_back(at, static_cast<std::size_t>(length));
    at += length + 2;
  }
  return at;
}

const Command* find_command(std::string_view name) {
  for (const auto table : {data_commands, script_commands, connection_commands, server_commands}) {
    for (const Command& command : table) {
      if (is_word(name, command.name)) return &command;
    }
  }
  return nullptr;
}

bool is_paused(const ServerState& server, std::string_view name) {
  if (server.pauses == 0) return false;
  const Command* const command = find_command(name);
  return server.pauses_reads || (command != nullptr && (command->flags & (Command::writes | Command::script)) != 0);
}

Words keys_of(const Command& command, Words words) {
  if ((command.flags & Command::script) == 0)
    return words.subspan(1, (command.flags & (Command::keyed | Command::sharded)) != 0 ? 1 : 0);
  return words.subspan(3, std::min(detail::number_in<std::size_t>(words[2]).value_or(0), words.size() - 3));
}

std::string acl_refusal(const Session& session, std::string_view name, bool in_script) {
  if (name == "auth") return {};
  if (session.user == nullptr) return "NOAUTH Authentication required.";
  if (session.user->denied.contains(name)) {
    return in_script ? "ERR The user executing the script can't run this command or subcommand"
                     : fmt::format("NOPERM this user has no permissions to run the '{}' command", name);
  }
  if (session.user->all_channels || (!name.ends_with("publish") && name != "subscribe" && name != "ssubscribe"))
    return {};
  return in_script ? "ERR The user executing the script can't publish to the channel mentioned in the command"
                   : "NOPERM this user has no permissions to access one of the channels used as arguments";
}

// Returns the error with which the server refuses a command, or an empty string if the command may run. The checks are
// made in the same order as in a real server.
std::string refusal(ServerState& server, Session& session, const Command* command, Words words, bool in_script) {
  const auto has = [&](Command::Flags flag) { return (command->flags & flag) != 0; };
  if (command == nullptr || (server.sentinel ? !has(Command::at_sentinel) : command->name == "sentinel")) {
    std::string error = fmt::format("ERR unknown command '{}', with args beginning with: ", words[0]);
    if (words.size() > 1) error += fmt::format("'{}' ", words[1]);
    return error;
  }
  if (command->arity > 0 ? std::ssize(words) != command->arity : std::ssize(words) < -command->arity) {
    return fmt::format("ERR wrong number of arguments for '{}' command", command->name);
  }
  // Session 0 is the administrator of Redis::command(), which skips the remaining checks.
  if (session.id == 0) return {};
  std::string error = acl_refusal(session, command->name, in_script);
  if (error.empty() && server.cluster) {
    error = server.redirection(session, keys_of(*command, words), has(Command::sharded));
    // While a slot migrates, a script gets this error if it accesses a key that it has just deleted.
    if (in_script && !error.empty()) error = "ERR Script attempted to access a non local key in a cluster node";
  }
  if (!error.empty()) return error;
  // A script that has already written is not refused for lack of memory, because it would be left half done.
  if (server.out_of_memory && has(Command::grows) && !server.has_written) {
    return "OOM command not allowed when used memory > 'maxmemory'.";
  }
  if (has(Command::writes)) {
    if (server.primary) return "READONLY You can't write against a read only replica.";
    if (server.replica_offsets.size() < server.min_replicas) return "NOREPLICAS Not enough good replicas to write.";
    server.has_written = true;
  }
  if (!session.channels.empty() && !has(Command::while_subscribed)) {
    return fmt::format("ERR Can't execute '{}' in this context", command->name);
  }
  if (server.loading && !has(Command::while_loading)) return "LOADING Redis is loading the dataset in memory";
  return {};
}

void feed_monitors(ServerState& server, std::string_view client, Words words) {
  std::string line = fmt::format("+{}.{:06} [0 {}]", server.now_us / 1'000'000, server.now_us % 1'000'000, client);
  for (const std::string_view word : words) {
    line += " \"";
    for (const char c : word) {
      if (c >= ' ' && c <= '~' && c != '"' && c != '\\') {
        line += c;
      } else {
        line += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
      }
    }
    line += '"';
  }
  line += "\r\n";
  for (const ClientId id : server.monitors) server.write(server.sessions.at(id), line);
}

std::optional<Redis::InjectedError> injected_error(const ServerState& server, const Session& session,
                                                   const Command& command) {
  const bool is_from_client = session.id != 0;
  const bool has_keys = (command.flags & (Command::keyed | Command::script)) != 0;
  if (!server.error_injector || !is_from_client || !has_keys) return std::nullopt;
  return server.error_injector(command.name);
}

std::string run_counted(ServerState& server, Session& session, const Command& command, Words words) {
  ++server.statistics[&command].calls;
  try {
    return command.run(server, session, words);
  } catch (const CommandError& failure) {
    ++server.statistics[&command].failed;
    return resp::error(failure.text);
  }
}

}  // namespace

std::string ServerState::execute(Session& session, Words words, bool in_script) {
  const Command* const command = find_command(words[0]);
  const std::string error = refusal(*this, session, command, words, in_script);
  if (!error.empty()) return resp::error(error);
  if (!in_script) session.last_command = command->name;
  if (!monitors.empty() && (command->flags & Command::admin) == 0) {
    feed_monitors(*this, in_script ? "lua" : session.address, words);
  }
  const auto injected = in_script ? std::nullopt : injected_error(*this, session, *command);
  if (!injected) return run_counted(*this, session, *command, words);
  if (injected->command_runs) run_counted(*this, session, *command, words);
  return resp::error(injected->text);
}

void ServerState::process(Session& session) {
  const char *at = session.input.data(), *const end = at + session.input.size();
  std::vector<std::string_view> words;
  words.reserve(20);
  try {
    while (!session.closed && !session.wait) {
      const char* const next = parse_command(at, end, session.user != nullptr, words);
      if (next == nullptr || (!words.empty() && is_paused(*this, words[0]))) break;
      at = next;
      if (words.empty()) continue;
      const std::string reply = execute(session, words);
      if (!is_word(words[0], "asking")) session.asking = false;
      write(session, reply);
      running_command = words;
      commit();
      running_command = {};
      session.offset = offset;
      if (observer) observer(session.address, words, reply);
    }
  } catch (const CommandError& failure) {
    write(session, resp::error(failure.text));
    disconnect(session);
  }
  session.input.erase(0, static_cast<std::size_t>(at - session.input.data()));
}

void ServerState::commit() {
  has_written = false;
  if (!changes.flush && changes.keys.empty() && changes.messages.empty()) return;
  for (auto& [key, entry] : changes.keys) {
    if (const auto found = keys.find(key); found != keys.end()) entry = found->second;
  }
  changes.offset = ++offset;
  environment.propagate(std::exchange(changes, {}));
}

void ServerState::write(Session& session, std::string_view bytes) {
  if (session.output.empty()) unflushed.push_back(session.id);
  session.output += bytes;
}

void ServerState::disconnect(Session& session) {
  while (!session.channels.empty()) unsubscribe(session, std::string(*session.channels.begin()));
  std::erase(monitors, session.id);
  session.closed = true;
  unflushed.push_back(session.id);
}

// The clients are served in reverse order, because a real server also writes first to the client that got its output
// last.
void ServerState::flush() {
  while (!unflushed.empty()) {
    const auto found = sessions.find(unflushed.back());
    unflushed.pop_back();
    if (found == sessions.end()) continue;
    Session& session = found->second;
    if (!session.output.empty()) environment.send(session.id, session.output);
    session.output.clear();
    if (!session.closed) continue;
    environment.close(session.id);
    sessions.erase(found);
  }
}

}  // namespace redlease::sim
