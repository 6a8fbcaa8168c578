#pragma once
// if_held(), which wraps an application's Redis commands so that the server runs them only while a lease is held.
#include <concepts>
#include <cstddef>
#include <format>
#include <initializer_list>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "redlease/export.hpp"
#include "redlease/guard.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0 {

namespace detail {
class GuardedCommandBuilder;
}

/// The `EVAL` command that if_held() has built, as a range of its words. Send it with your own Redis client. It owns
/// its words, and its const members are thread-safe. It contains the owner tokens, so do not log its words.
/// std::format shows only the names of its commands. So does fmt, if you include it before redlease.
class [[nodiscard]] [[gnu::warn_unused]] GuardedCommand {
 public:
  /// An iterator over the words.
  using const_iterator = std::vector<std::string>::const_iterator;

  const_iterator begin() const noexcept { return words_.begin(); }  ///< the first word, which is "EVAL"
  const_iterator end() const noexcept { return words_.end(); }      ///< the position after the last word
  std::size_t size() const noexcept { return words_.size(); }       ///< the number of words

  /// The script's text, for a client that takes script, keys and arguments separately, as cluster clients do. It is the
  /// same for every command, so you may load it once and use `EVALSHA`.
  const std::string& script() const noexcept { return words_[1]; }
  /// The script's keys: those of the leases, unless they are in `memory:`, those of the commands, and that of the
  /// write's record. The span lives as long as this object.
  std::span<const std::string> keys() const noexcept { return std::span(words_).subspan(first_key, key_count_); }
  /// The script's arguments. The span lives as long as this object.
  std::span<const std::string> arguments() const noexcept { return std::span(words_).subspan(first_key + key_count_); }
  /// Returns a copy of the commands that were passed to if_held(), so that a unit test's fake store can run them.
  REDLEASE_EXPORT std::vector<std::vector<std::string>> commands() const;

 private:
  friend class detail::GuardedCommandBuilder;
  static constexpr std::size_t first_key = 3;  // the keys follow "EVAL", the script and their own number

  GuardedCommand(std::vector<std::string> words, std::size_t key_count, std::size_t first_command) noexcept
      : words_(std::move(words)), key_count_(key_count), first_command_(first_command) {}

  std::vector<std::string> words_;
  std::size_t key_count_;
  std::size_t first_command_;  // how many of the arguments come before the commands
};

/// Builds one command that does what Client::write does, for a program that must send it with a Redis client of its
/// own. It sends nothing. Send the result to the leases' server and database:
///
///     const auto write = if_held(lease, {{"HSET", "account:42", "balance", "95"}, {"RPUSH", "log", "paid 5"}});
///     data.command(write.begin(), write.end());  // redis-plus-plus
///
/// The reply is the array of the commands' replies. If a lease is not held there, the reply is an error that begins
/// with `LEASELOST`, and no attempt has written anything. If the commands do run, nobody else has held the names since
/// their grant; "Guarded writes" in docs/guarantees.md gives the exceptions.
///
/// The commands run at most once, however often the result is sent, and a repeat gets the same reply. So if it gets no
/// reply, send it again. It must arrive within one ttl of this call, but has at least 30 s and at most 10 minutes, and
/// gets the error `TOOOLD` afterwards. To run the commands again, call this function again. docs/if-held.md lists all
/// replies, and docs/acl.md the permissions that your client needs.
///
/// If a command is unknown or has the wrong number of words, none runs. From Redis 7 on, that holds for a forbidden
/// command too. If a command fails while it runs, the reply is its error, with its position. Those before it have run,
/// and the rest have not.
///
/// Words may contain any bytes. Your keys do not get ClientOptions::key_prefix. The key of a command that redlease does
/// not know, as of most modules, is taken to be its second word.
///
/// With the URL `memory:`, this function itself checks that the leases are still held, and the result runs its commands
/// at any server without checking the leases again. That is meant for unit tests.
///
/// Throws LeaseLost unless the guard is held(), and if `memory:` no longer has one of its leases. Throws
/// std::invalid_argument for a quorum, a semaphore or a reader, for a command with no words or more than 7,990, for a
/// known command with too few words or half a pair, for one that scripts may not run, for one at the lease's own keys,
/// and for keys in different slots of a cluster. Throws std::system_error if the kernel gives no randomness. It may be
/// called whenever the guard's const members may.
REDLEASE_EXPORT GuardedCommand if_held(const Guard&, const std::vector<std::vector<std::string>>& commands);
/// Builds one command that runs `commands` at the server only if this Lease is still held there. Its reply and its
/// exceptions are those of the overload for a guard.
REDLEASE_EXPORT GuardedCommand if_held(const Lease&, const std::vector<std::vector<std::string>>& commands);

// Even a single command needs two pairs of braces: {{"INCR", "counter"}}. With one pair, std::vector would take the two
// words for iterators.
template <class Holder, class Char>
void if_held(const Holder&, std::initializer_list<const Char*>) = delete;
// With three pairs, std::string would do the same.
template <class Holder, class Char>
void if_held(const Holder&, std::initializer_list<std::initializer_list<std::initializer_list<const Char*>>>) = delete;

namespace detail {

// Formats a GuardedCommand as the list of its commands' names, such as ["HSET", "RPUSH"]. As a range, it would be
// printed with all its words, which include the owner tokens. `ListFormatter` formats a std::vector<std::string>, so
// all format specs for ranges work.
template <class ListFormatter>
struct CommandNamesFormatter : ListFormatter {
  template <class Context>
  auto format(const GuardedCommand& guarded, Context& context) const -> decltype(context.out()) {
    std::vector<std::string> names;
    for (const std::vector<std::string>& command : guarded.commands()) names.push_back(command.front());
    return ListFormatter::format(names, context);
  }
};

}  // namespace detail
}  // namespace redlease::inline v0

/// @cond
// These formatters are templates, so that only a program that uses them pays for compiling them.
template <std::same_as<char> Char>
struct std::formatter<redlease::GuardedCommand, Char>
    : redlease::detail::CommandNamesFormatter<std::formatter<std::vector<std::string>, Char>> {};

// fmt has no hook by which a range could opt out without naming fmt's templates, and their namespace differs with each
// version. So this takes effect only if the program has included any header of fmt before this one.
#ifdef FMT_VERSION
FMT_BEGIN_NAMESPACE
template <class, class>
struct is_range;  // NOLINT(readability-identifier-naming): the name is fmt's
template <class Char>
struct is_range<redlease::GuardedCommand, Char> : std::false_type {};

template <std::same_as<char> Char>
struct formatter<redlease::GuardedCommand, Char, void>
    : redlease::detail::CommandNamesFormatter<formatter<std::vector<std::string>, Char, void>> {};
FMT_END_NAMESPACE
#endif
/// @endcond
