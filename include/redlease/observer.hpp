#pragma once
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// What every observer method receives; unused fields are empty. Views and pointers live as long as the call.
struct Event {
  /// The lease's key on the server, without the Client's key_prefix if it has that (a guard may take over the lease of
  /// a Client with another).
  std::string_view key{};
  std::string_view server{};           ///< "redis://host:6379/0", without user and password
  std::chrono::nanoseconds elapsed{};  ///< of the call or the wait
  /// released, release_failed, lost, abandoned: how long the lease was held; 0 if it never was (adopted, not renewed).
  std::chrono::nanoseconds held{};
  /// renewed: how long before the old deadline. 0 for the first renewal after Client::adopt, and for the one with which
  /// a guard takes over the lease of another Client.
  std::chrono::nanoseconds slack{};
  unsigned attempts{};          ///< waited: how many tries it took
  std::uint64_t count{};        ///< missed: how many events
  const Error* error{nullptr};  ///< why it failed
  /// lost: how. Of a release: `deadline` or `max_hold` if lost() came before it, `gone` or `taken` if it found it so.
  std::optional<LossCause> loss{};
};

/// Receives what happens, in place of a log. Methods are called from any thread, with no lock held, and must not throw.
///
/// Events of a call (acquire, release) are reported on the thread of that call, before it returns, so a slow method
/// delays the call. Events of the background (renewals of guards, losses, withdrawals) are reported in order by one
/// thread of the Client, so a slow method delays only the events behind it. Up to 2^16 renewals and 2^20 events in all
/// may wait. missed() reports how many found no room. A Client's destructor reports the waiting events for up to one
/// op_timeout, and the number of the others by missed().
///
/// The calls of AsyncClient and AsioClient, and the releases of AsyncGuards, share one thread of the Client. Their
/// events are reported there and not on the program's loop, so a slow method delays all of these calls.
///
/// A method may destroy guards and the Client, but not the lease whose call it reports. It may hold the last reference
/// to a Client: it is never destroyed on the thread that renews.
class REDLEASE_EXPORT Observer {
 public:
  virtual ~Observer() = default;
  virtual void acquired(const Event&) noexcept {}        ///< a try to acquire: the lease is ours
  virtual void busy(const Event&) noexcept {}            ///< a try to acquire: another holds it
  virtual void unknown(const Event&) noexcept {}         ///< a try to acquire: no reply came
  virtual void unavailable(const Event&) noexcept {}     ///< a try to acquire: nothing of ours is on the server
  virtual void waiting(const Event&) noexcept {}         ///< an acquire() begins; waited() always follows
  virtual void waited(const Event&) noexcept {}          ///< the acquire() has ended, with any outcome
  virtual void renewed(const Event&) noexcept {}         ///< a renewal has moved the deadline
  virtual void renew_failed(const Event&) noexcept {}    ///< unknown or unavailable; a guard tries again
  virtual void lost(const Event&) noexcept {}            ///< a lease that was held is lost; once for each
  virtual void released(const Event&) noexcept {}        ///< the server has confirmed a release
  virtual void release_failed(const Event&) noexcept {}  ///< not held any more, unknown or unavailable
  /// The program gave up a held lease without releasing it, or a guard of another Client took it over. That guard's
  /// events count the time since the grant again.
  virtual void abandoned(const Event&) noexcept {}
  virtual void orphan_withdrawn(const Event&) noexcept {
  }  ///< what an unanswered call may have left was withdrawn; with an error: it could not be
  /// A connection was made, or could not be made (the error says why). Reported by the next call that ends, or, for
  /// renewals, in the background.
  virtual void connected(const Event&) noexcept {}
  /// The server cannot wake waiters (the error says why), so their turns are reserved until they poll. Reported once.
  virtual void unheard(const Event&) noexcept {}
  virtual void stalled(const Event&) noexcept {}  ///< this process did not run for `elapsed`, although it should have
  virtual void missed(const Event&) noexcept {
  }  ///< `count` events were not reported, because this observer is too slow
};

}  // namespace redlease::inline v0
