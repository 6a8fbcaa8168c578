#include "redlease/error.hpp"

#include <fmt/format.h>
#include "immortal.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

class Category final : public std::error_category {
 public:
  const char* name() const noexcept override { return "redlease"; }
  std::string message(int code) const override {
    switch (static_cast<Errc>(code)) {
      case Errc::busy: return "another holds the lease";
      case Errc::unknown_outcome: return "the request left and no reply came, so its outcome is not known";
      case Errc::lost: return "the lease is no longer ours";
      case Errc::timed_out: return "the deadline passed and nothing was executed";
      case Errc::cancelled: return "cancelled by its stop token";
      case Errc::resolve_failed: return "the host name has no address";
      case Errc::connect_failed: return "no address of the host took a connection";
      case Errc::connection_closed: return "the connection was closed";
      case Errc::tls_failed: return "no trusted TLS connection could be made";
      case Errc::denied: return "the server denied access";
      case Errc::not_ready: return "the server cannot serve this now";
      case Errc::not_a_lease: return "the key holds something that is not a lease";
      case Errc::no_quorum: return "fewer than a majority of the servers agreed";
      case Errc::too_few_acks: return "fewer replicas than asked for have acknowledged, or it is not on disk";
      case Errc::unsupported: return "the server lacks what was asked for";
      case Errc::server_error: return "the server answered with an error";
      case Errc::bad_reply: return "the reply does not belong to what was asked";
      case Errc::too_many_connections: return "too many requests are waiting for the server";
    }
    return fmt::format("unknown redlease error {}", code);
  }
  std::error_condition default_error_condition(int code) const noexcept override {
    switch (static_cast<Errc>(code)) {
      case Errc::busy: return std::errc::device_or_resource_busy;
      case Errc::timed_out: return std::errc::timed_out;
      case Errc::cancelled: return std::errc::operation_canceled;
      case Errc::resolve_failed: return std::errc::host_unreachable;
      case Errc::connect_failed: return std::errc::connection_refused;
      case Errc::connection_closed: return std::errc::connection_reset;
      case Errc::denied: return std::errc::permission_denied;
      case Errc::unsupported: return std::errc::not_supported;
      case Errc::not_ready:
      case Errc::too_many_connections: return std::errc::resource_unavailable_try_again;
      default: return {code, *this};
    }
  }
};

}  // namespace

const std::error_category& category() noexcept { return immortal<Category>(); }

std::error_code make_error_code(Errc code) noexcept { return {static_cast<int>(code), category()}; }

AcquireError::AcquireError(AcquireOutcome outcome, Error error)
    : std::system_error(error.code), outcome_(outcome), detail_(error.detail) {}

LeaseLost::LeaseLost(Error error) : std::system_error(error.code), detail_(error.detail) {}

}  // namespace redlease::inline v0
