#pragma once
// Chooses the first commands on a new connection (AUTH, SELECT, CLIENT SETNAME, TIME, INFO, CLUSTER SLOTS), and
// interprets their replies. It does no I/O: the Dialer sends the commands from its event loop, and passes the replies
// in.
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/resp.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

class Handshake {
 public:
  enum class Pace : std::uint8_t {
    together,    // all commands are sent in one write
    one_by_one,  // each command waits for the reply to the one before
  };

  // A `minimal` handshake leaves out the optional commands. The ServerConfig must outlive this object.
  explicit Handshake(const ServerConfig&, bool minimal = false, Pace = Pace::together);

  // Adds INFO memory to the optional commands, whose reply decides what eviction_risk() returns. Call it before
  // append_next().
  void ask_for_eviction_policy() noexcept { add(Step::info); }
  // Adds CLUSTER SLOTS, whose reply is stored in `reply` even if it is an error. Call it before append_next().
  void ask_for_slots(Reply& reply) noexcept {
    add(Step::slots);
    slots_reply_ = &reply;
  }

  // Appends the next commands to send, and returns the number of replies to expect. If that is 0, the handshake is
  // over, and refusal() says whether it has failed.
  std::size_t append_next(std::string& frame);
  // Takes the next reply. Returns true if it holds the server's time.
  bool on_reply(const Reply&);
  // Call this if no further reply will come because of `error`. Returns the error to report for the whole handshake.
  Error on_closed(Error error);

  // Returns why the server has refused the connection, or nothing if it has not.
  const std::optional<Error>& refusal() const noexcept { return refusal_; }
  // Returns a warning if the server has said that it evicts keys when its memory is full.
  const std::optional<Error>& eviction_risk() const noexcept { return eviction_risk_; }
  // Returns true if the server answered at first, and then closed the connection on an optional command.
  bool closed_on_optional() const noexcept { return closed_on_optional_; }
  // Returns true if the server closed the connection before it had sent any reply, even an error.
  bool closed_without_reply() const noexcept { return closed_without_reply_; }

 private:
  enum class Step : std::uint8_t { ping, auth, select, name, time, info, slots };

  static bool is_optional(Step) noexcept;
  void add(Step step) noexcept { steps_[count_++] = step; }
  void append(std::string& frame, Step) const;
  std::optional<Error> why_unsupported(Step, const std::string& text) const;

  const ServerConfig& to_;
  const Pace pace_;
  std::array<Step, 7> steps_{};
  std::size_t count_{0}, sent_{0}, answered_{0};
  std::optional<Error> refusal_{};  // set by the first error reply that makes the connection unusable
  std::string reply_text_{};        // the text of the first error reply, for messages
  std::optional<Error> eviction_risk_{};
  Reply* slots_reply_{nullptr};
  // Whether the server has really answered a command. A generic "ERR" does not count, because a proxy may send one to
  // every client before it closes the connection.
  bool has_replied_{false};
  bool closed_on_optional_{false};
  bool closed_without_reply_{false};
};

}  // namespace redlease::inline v0::detail
