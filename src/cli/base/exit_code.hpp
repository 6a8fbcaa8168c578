#pragma once
// The tool's exit codes, and the exception Failure, which any command throws to end with one of them. main() catches
// it, so a Failure on another thread must be passed to the main thread.
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include "redlease/error.hpp"

namespace redlease::cli {

/// The exit codes of the tool, as documented in docs/tool.md. Scripts rely on them, so they must not change. They
/// follow sysexits.h where one of its codes fits.
enum class Exit : std::uint8_t {
  ok = 0,
  no_output = 1,     ///< output could not be written
  usage = 64,        ///< EX_USAGE: the command line is invalid
  not_a_lease = 65,  ///< EX_DATAERR: the key holds no lease, or the server lacks a needed feature
  unavailable = 69,  ///< EX_UNAVAILABLE: the request failed, and certainly had no effect
  unknown = 74,      ///< EX_IOERR: the request was sent but got no reply, so it may have run, or may still run
  busy = 75,         ///< EX_TEMPFAIL: another holder has the lease, or the wait timed out
  denied = 77,       ///< EX_NOPERM: the server refused the login or a command
  lost = 79,         ///< the lease was lost, or is not held

  // These four say why `run` did not start a once-per-period job. Each matches the OnceOutcome of the same name.
  failed_earlier = 80,
  interrupted_earlier = 81,
  superseded = 82,
  overrun = 83,

  no_recent_success = 84,  ///< show --max-age: the job has not succeeded within that time
};

constexpr int number(Exit e) { return static_cast<int>(e); }

/// The exception that ends a command with an error. main() prints its message on stderr, and with --json also prints an
/// error object on stdout.
struct Failure : std::runtime_error {
  Failure(int exit_code, std::string_view name, const std::string& message)
      : std::runtime_error(message), exit(exit_code), code(name) {}
  Failure(Exit e, std::string_view name, const std::string& message) : Failure(number(e), name, message) {}
  int exit;
  std::string code;          ///< the error's name in JSON output, such as "busy" or "denied"
  bool is_transient{false};  ///< whether the error may go away, so that `watch` and `trace` should keep polling
};

/// The exit code for an error of the library.
Exit exit_for(const std::error_code&) noexcept;
/// Returns the name that an error has in JSON output, such as "timed_out".
std::string_view code_name(const std::error_code&) noexcept;
/// The failure of a command ended by a signal. Its exit code is 128 plus the signal's number.
Failure interrupted(int signal, std::string_view what);
/// Converts an error of the library. The message never holds a password, since the library's errors hold none.
Failure failure(const Error&);
/// The failure of a request that may have run. Its exit code is Exit::unknown, whatever the code of `cause` is.
Failure unknown_outcome(Error cause);

}  // namespace redlease::cli
