#pragma once
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include "redlease/error.hpp"

namespace redlease::cli {

/// Exit codes of the tool. Fixed, and documented in docs/tool.md. They follow sysexits.h where one fits.
enum class Exit : std::uint8_t {
  ok = 0,
  no_output = 1,     ///< output could not be written
  usage = 64,        ///< EX_USAGE
  not_a_lease = 65,  ///< EX_DATAERR: the key holds no lease, or the server lacks a needed feature
  unavailable = 69,  ///< EX_UNAVAILABLE: certainly nothing was done
  unknown = 74,      ///< EX_IOERR: the request was sent, no reply came
  busy = 75,         ///< EX_TEMPFAIL: another holder has the lease, or the wait timed out
  denied = 77,       ///< EX_NOPERM
  lost = 79,         ///< the lease was lost, or is not held

  // See OnceOutcome.
  failed_earlier = 80,
  interrupted_earlier = 81,
  superseded = 82,
  overrun = 83,

  no_recent_success = 84,  ///< show --max-age: the job has not succeeded within that time
};

constexpr int number(Exit e) { return static_cast<int>(e); }

/// Ends the command. main() prints the message on stderr, and with --json an object on stdout.
struct Failure : std::runtime_error {
  Failure(int exit_code, std::string_view name, const std::string& message)
      : std::runtime_error(message), exit(exit_code), code(name) {}
  Failure(Exit e, std::string_view name, const std::string& message) : Failure(number(e), name, message) {}
  int exit;
  std::string code;          ///< for programs: "busy", "denied"
  bool is_transient{false};  ///< a command that follows leases tries again
};

/// The exit code for an error of the library.
Exit exit_for(const std::error_code&) noexcept;
/// The name of an error for programs, such as "timed_out".
std::string_view code_name(const std::error_code&) noexcept;
/// The failure of a command ended by a signal. Its exit code is 128 plus the signal's number.
Failure interrupted(int signal, std::string_view what);
/// Converts an error of the library. The message never holds a password, since the library's errors hold none.
Failure failure(const Error&);

}  // namespace redlease::cli
