#include "redlease/error.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/base/immortal.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

enum class ErrorKind : std::uint8_t { transient, unreachable, final };

struct ErrorRow {
  Errc code;
  std::string_view name;
  ErrorKind kind;
  std::string_view message;
  std::errc condition{};  // the std::errc that means the same, if any
};

constexpr auto error_rows = [] {
  using enum ErrorKind;
  using std::errc;
  return std::to_array<ErrorRow>({
      {Errc::busy, "busy", transient, "another holds the lease", errc::device_or_resource_busy},
      {Errc::unknown_outcome, "unknown_outcome", transient,
       "the request was sent but no reply arrived, so its outcome is unknown"},
      {Errc::lost, "lost", transient, "the lease is no longer ours"},
      {Errc::timed_out, "timed_out", unreachable, "the deadline passed and nothing was executed", errc::timed_out},
      {Errc::cancelled, "cancelled", transient, "cancelled by its stop token", errc::operation_canceled},
      {Errc::resolve_failed, "resolve_failed", unreachable, "the host name has no address", errc::host_unreachable},
      {Errc::connect_failed, "connect_failed", unreachable, "no address of the host accepted a connection",
       errc::connection_refused},
      {Errc::connection_closed, "connection_closed", unreachable, "the connection was closed", errc::connection_reset},
      {Errc::tls_failed, "tls_failed", final, "no trusted TLS connection could be made"},
      {Errc::denied, "denied", final, "the server denied access", errc::permission_denied},
      {Errc::not_ready, "not_ready", transient, "the server cannot serve this now",
       errc::resource_unavailable_try_again},
      {Errc::not_a_lease, "not_a_lease", final, "the key holds something that is not a lease"},
      {Errc::no_quorum, "no_quorum", transient, "fewer than a majority of the servers agreed"},
      {Errc::too_few_acks, "too_few_acks", transient, "fewer replicas than asked for have acknowledged"},
      {Errc::unsupported, "unsupported", final, "the server lacks what was asked for", errc::not_supported},
      {Errc::server_error, "server_error", final, "the server answered with an error"},
      {Errc::bad_reply, "bad_reply", transient, "the reply does not match the request"},
      {Errc::overloaded, "overloaded", transient,
       "the server or the Client has too many requests, so this one was not sent",
       errc::resource_unavailable_try_again},
      {Errc::command_failed, "command_failed", final, "a command has failed after those before it have run"},
      {Errc::unconfirmed, "unconfirmed", final, "the write is done, but too few replicas have confirmed it"},
      {Errc::key_expired, "key_expired", transient, "a key has expired between the read and the write"},
  });
}();

// Returns the table's row for an error code, or null if the number is no Errc.
const ErrorRow* row_of(int code) noexcept {
  const auto* const row = std::ranges::find(error_rows, static_cast<Errc>(code), &ErrorRow::code);
  return row != error_rows.end() ? row : nullptr;
}

const std::error_category& category() noexcept;

// Error codes from outside redlease, such as the system's lack of memory, count as transient.
ErrorKind kind_of(const std::error_code& code) noexcept {
  const ErrorRow* const row = code.category() == category() ? row_of(code.value()) : nullptr;
  return row != nullptr ? row->kind : ErrorKind::transient;
}

class Category final : public std::error_category {
 public:
  const char* name() const noexcept override { return "redlease"; }
  std::string message(int code) const override {
    const ErrorRow* const row = row_of(code);
    return row != nullptr ? std::string(row->message) : fmt::format("unknown redlease error {}", code);
  }
  std::error_condition default_error_condition(int code) const noexcept override {
    const ErrorRow* const row = row_of(code);
    if (row != nullptr && row->condition != std::errc{}) return row->condition;
    return {code, *this};
  }
};

const std::error_category& category() noexcept { return immortal<Category>(); }

}  // namespace

bool detail::is_final(const std::error_code& code) noexcept { return kind_of(code) == ErrorKind::final; }

bool detail::is_unreachable(const std::error_code& code) noexcept { return kind_of(code) == ErrorKind::unreachable; }

bool Error::is_final() const noexcept { return needs_new_lease || may_have_written || detail::is_final(code); }

const Error& detail::no_error() noexcept { return immortal<Error>(); }

void detail::throw_system_error(const Error& error) {
  // A plain std::system_error would append the code's general description to the detail, which is already complete.
  class ResultError : public std::system_error {
   public:
    explicit ResultError(const Error& cause) : std::system_error(cause.code), detail_(cause.detail) {}
    const char* what() const noexcept override { return detail_.what(); }

   private:
    std::runtime_error detail_;  // unlike a std::string, it can be copied without throwing
  };
  throw ResultError(error);
}

void detail::throw_acquire_error(AcquireOutcome outcome, const Error& error) { throw AcquireError(outcome, error); }

void detail::throw_invalid_argument(const char* what) { throw std::invalid_argument(what); }

std::string_view to_string(Errc code) noexcept {
  const ErrorRow* const row = row_of(static_cast<int>(code));
  return row != nullptr ? row->name : "?";
}

std::error_code make_error_code(Errc code) noexcept { return {static_cast<int>(code), category()}; }

AcquireError::AcquireError(AcquireOutcome outcome, Error error)
    : std::system_error(error.code), outcome_(outcome), error_(std::make_shared<const Error>(std::move(error))) {}

LeaseLost::LeaseLost(Error error) : std::system_error(error.code), detail_(error.detail) {}

// These two functions must not be inline. If all virtual functions of a class are inline, each module gets its own copy
// of the class's type information. libc++ compares those copies by their addresses, so a plugin that is loaded with
// RTLD_LOCAL would not catch the exceptions that the shared library throws.
const char* AcquireError::what() const noexcept { return error_->detail.c_str(); }

const char* LeaseLost::what() const noexcept { return detail_.what(); }

}  // namespace redlease::inline v0
