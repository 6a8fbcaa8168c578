#pragma once
// A TLS handshake costs a server milliseconds of CPU time, even if the client has given up on it meanwhile. Once
// handshakes queue for longer than the clients wait, all clients repeat theirs, and the server never catches up. So a
// handshake may finish after the call that needed it has timed out, and no other one is started beside it.
//
// Without TLS, or until the server has accepted the connection, an attempt costs the server next to nothing. It then
// keeps its short timeout, so that the client notices soon when the server is back.
#include <algorithm>
#include <string_view>

#include "redlease/detail/base/cancellation.hpp"
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/base/server_config.hpp"

namespace redlease::inline v0::detail {

inline constexpr Millis max_handshake_patience{30'000};
// A step of an attempt for early renewals lingers for this long after its patience has run out, unless the Link stops
// it. The holder then hears at once when a server that has hung goes on, although it has made only one handshake.
inline constexpr Millis handshake_linger{60'000};

// Returns how long to wait for a server that has needed `so_far` for the earlier steps of a handshake. One that shows
// no sign of life gets 5 s, since its successor at the same address is found that much later. One that has answered
// slowly gets more: it is working through a queue, and each further step has to pass that queue again.
inline LeaseClock::duration handshake_patience(const ServerConfig& server, LeaseClock::duration so_far) noexcept {
  if (server.kind != ServerConfig::Kind::tls || !server.connects_in_background) return {};
  return std::clamp<LeaseClock::duration>(10 * so_far, Millis(5'000), max_handshake_patience);
}

class HandshakeStep;

// How far a Dialer's attempts to connect have got. It is used under the lock of the Dialer's loop.
struct ConnectProgress {
  std::string_view step;                    // says what the latest attempt is waiting for, to be used in error messages
  IntrusiveList<HandshakeStep> handshakes;  // the steps that are running
  // The deadline of the attempt whose steps may linger. Several Links share a Dialer, and this tells their attempts
  // apart.
  Deadline lingering_attempt{Deadline::min()};
};

// One step of a handshake runs while this object exists: TLS, the login, or the check of which server has answered.
class HandshakeStep : public ListHook<> {
 public:
  // `progress` may be null. Unless the step lingers, it may go on until the later of `until` and the attempt's
  // deadline.
  HandshakeStep(ConnectProgress* progress, Deadline until, const Cancellation& attempt) noexcept
      : patient_until(until), limit{std::max(attempt.deadline, until + linger(progress, attempt)), attempt.stop} {
    if (progress != nullptr) progress->handshakes.push_back(*this);
  }

  const Deadline patient_until;
  const Cancellation limit;  // when the step must give up

 private:
  static Millis linger(const ConnectProgress* progress, const Cancellation& attempt) noexcept {
    return progress != nullptr && progress->lingering_attempt == attempt.deadline ? handshake_linger : Millis(0);
  }
};

}  // namespace redlease::inline v0::detail
