// Implements EVAL, EVALSHA and SCRIPT. All servers of a process can share one Lua interpreter, because a script never
// blocks and may not set global variables.

// This file uses OpenSSL's deprecated SHA-1 functions. The newer ones take locks and read files, which would affect the
// course of a simulation.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

#include <cstdlib>
#include <lua.hpp>

#include "framework/servers/all_scripts.hpp"
#include "state.hpp"

namespace redlease::sim {
namespace {

constexpr const char* prelude = R"lua(
local pcall, sha1hex = ...
redis = {pcall = pcall, sha1hex = sha1hex}
function redis.error_reply(text) return {err = text} end
function redis.call(...)
  local reply = pcall(...)
  if type(reply) == 'table' and reply.err then
    error({err = reply.err .. ' script: on @user_script:' .. debug.getinfo(2, 'l').currentline .. '.'})
  end
  return reply
end
function redis.acl_check_cmd() return true end
-- Only scripts read what they have packed, so a list in Lua's own syntax can stand in for MessagePack.
cmsgpack = {}
local function literal(value)
  if type(value) == 'number' then return string.format('%.17g', value) end
  if type(value) == 'string' then return string.format('%q', value) end
  if type(value) ~= 'table' then return tostring(value) end
  local fields = {}
  for key, field in pairs(value) do fields[#fields + 1] = '[' .. literal(key) .. ']=' .. literal(field) end
  return '{' .. table.concat(fields, ',') .. '}'
end
function cmsgpack.pack(...)
  local values = {...}
  for i = 1, select('#', ...) do values[i] = literal(values[i]) end
  return table.concat(values, ',')
end
function cmsgpack.unpack(text) return loadstring('return ' .. text)() end
KEYS, ARGV, io, os, package, require = {}, {}
local function refuse(_, name) error('Script attempted to access global variable ' .. name, 2) end
setmetatable(_G, {__index = refuse, __newindex = refuse})
)lua";

std::string sha1(std::string_view text) {
  SHA_CTX context;
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1_Init(&context);
  SHA1_Update(&context, text.data(), text.size());
  SHA1_Final(digest, &context);
  std::string hex;
  for (const unsigned char byte : digest) hex += fmt::format("{:02x}", byte);
  return hex;
}

class Interpreter {
 public:
  struct Compiled {
    std::string sha;
    int function;
  };

  Interpreter() {
    luaL_openlibs(lua_);
    luaL_loadstring(lua_, prelude);
    lua_pushcfunction(lua_, [](lua_State*) { return instance.call_command(); });
    lua_pushcfunction(lua_, [](lua_State* lua) {
      lua_pushstring(lua, sha1(instance.text_at(1)).c_str());
      return 1;
    });
    lua_call(lua_, 2, 0);
  }
  ~Interpreter() { lua_close(lua_); }

  const Compiled& compile(std::string_view source) {
    if (const auto found = compiled_.find(source); found != compiled_.end()) return found->second;
    if (luaL_loadbuffer(lua_, source.data(), source.size(), "@user_script") != 0) {
      throw CommandError{fmt::format("ERR Error compiling script: {}", text_at(-1))};
    }
    return compiled_[std::string(source)] = {sha1(source), luaL_ref(lua_, LUA_REGISTRYINDEX)};
  }

  std::string run(int function, ServerState& server, Session& session, Words words) {
    const auto keys = static_cast<std::size_t>(to_integer(words[2]));
    if (keys > words.size() - 3) throw CommandError{"ERR Number of keys can't be greater than number of args"};
    server_ = &server;
    session_ = &session;
    lua_settop(lua_, 0);
    set_array("KEYS", words.subspan(3, keys));
    set_array("ARGV", words.subspan(3 + keys));
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, function);
    if (lua_pcall(lua_, 0, 1, 0) != 0 && !lua_istable(lua_, -1)) throw CommandError{fmt::format("ERR {}", text_at(-1))};
    return to_reply();
  }

  static Interpreter instance;

 private:
  std::string_view text_at(int index) {
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua_, index, &size);
    return {text, size};
  }

  void set_array(const char* name, Words words) {
    lua_createtable(lua_, static_cast<int>(words.size()), 0);
    for (int index = 0; const std::string_view word : words) {
      lua_pushlstring(lua_, word.data(), word.size());
      lua_rawseti(lua_, -2, ++index);
    }
    lua_setglobal(lua_, name);
  }

  // Implements redis.pcall. It runs the command whose words are on Lua's stack, and pushes the reply.
  int call_command() {
    const int count = lua_gettop(lua_);
    words_.clear();
    for (int i = 1; i <= count && lua_isstring(lua_, i) != 0; ++i) {
      // Numbers are converted here, because Lua's own conversion to a string keeps only 14 digits.
      if (lua_type(lua_, i) == LUA_TNUMBER) {
        lua_pushstring(lua_, to_text(lua_tonumber(lua_, i)).c_str());
        lua_replace(lua_, i);
      }
      words_.push_back(text_at(i));
    }
    const std::string reply = count > 0 && std::ssize(words_) == count
                                  ? server_->execute(*session_, words_, true)
                                  : resp::error("ERR Lua redis lib command arguments must be strings or integers");
    push_reply(reply.c_str());
    return 1;
  }

  // Converts a RESP reply to a Lua value, and pushes that on the stack. Returns a pointer past the end of the reply.
  const char* push_reply(const char* reply) {
    const char* next = std::strchr(reply, '\n') + 1;
    const long long number = std::strtoll(reply + 1, nullptr, 10);
    if (*reply == '+' || *reply == '-') {
      lua_createtable(lua_, 0, 1);
      lua_pushlstring(lua_, reply + 1, static_cast<std::size_t>(next - reply - 3));
      lua_setfield(lua_, -2, *reply == '+' ? "ok" : "err");
    } else if (*reply == ':') {
      lua_pushnumber(lua_, static_cast<double>(number));
    } else if (number < 0) {
      lua_pushboolean(lua_, 0);
    } else if (*reply == '$') {
      lua_pushlstring(lua_, next, static_cast<std::size_t>(number));
      next += number + 2;
    } else {
      lua_createtable(lua_, static_cast<int>(number), 0);
      for (int i = 1; i <= number; ++i) {
        next = push_reply(next);
        lua_rawseti(lua_, -2, i);
      }
    }
    return next;
  }

  // Converts the value on top of Lua's stack to a RESP reply. This may leave further values on the stack.
  std::string to_reply() {
    const int value = lua_gettop(lua_);
    switch (lua_type(lua_, value)) {
      case LUA_TNUMBER: return resp::integer(lua_tonumber(lua_, value));
      case LUA_TSTRING: return resp::bulk(text_at(value));
      case LUA_TTABLE: break;
      default: return lua_toboolean(lua_, value) != 0 ? resp::integer(1) : resp::nil;
    }
    lua_checkstack(lua_, 2);
    lua_getfield(lua_, value, "err");
    if (!lua_isnil(lua_, -1)) return resp::error(text_at(-1));
    lua_getfield(lua_, value, "ok");
    if (!lua_isnil(lua_, -1)) return fmt::format("+{}\r\n", text_at(-1));
    std::string items;
    for (int count = 0;; ++count) {
      lua_settop(lua_, value);
      lua_rawgeti(lua_, value, count + 1);
      if (lua_isnil(lua_, -1)) return resp::header('*', count) + items;
      items += to_reply();
    }
  }

  lua_State* const lua_{luaL_newstate()};
  std::map<std::string, Compiled, KeyOrder> compiled_;  // the compiled scripts, by their source text
  ServerState* server_{nullptr};
  Session* session_{nullptr};
  std::vector<std::string_view> words_;
};
Interpreter Interpreter::instance;

const Interpreter::Compiled& load_script(ServerState& server, std::string_view source) {
  const Interpreter::Compiled& compiled = Interpreter::instance.compile(source);
  server.scripts[compiled.sha] = compiled.function;
  return compiled;
}

std::string eval(ServerState& server, Session& session, Words words) {
  return Interpreter::instance.run(load_script(server, words[1]).function, server, session, words);
}

std::string evalsha(ServerState& server, Session& session, Words words) {
  const auto found = server.scripts.find(words[1]);
  if (found == server.scripts.end()) throw CommandError{"NOSCRIPT No matching script. Please use EVAL."};
  return Interpreter::instance.run(found->second, server, session, words);
}

std::string manage_scripts(ServerState& server, Session&, Words words) {
  if (is_word(words[1], "load") && words.size() == 3) return resp::bulk(load_script(server, words[2]).sha);
  if (!is_word(words[1], "flush")) not_simulated(words);
  server.scripts.clear();
  return resp::ok;
}

constexpr Command script_table[]{
    {"evalsha", -3, Command::script, evalsha},
    {"eval", -3, Command::script, eval},
    {"script", -2, 0, manage_scripts},
};

}  // namespace

const std::span<const Command> script_commands = script_table;

void precompile_scripts() {
  for (const detail::Script& script : all_scripts) Interpreter::instance.compile(script.source());
}

}  // namespace redlease::sim
