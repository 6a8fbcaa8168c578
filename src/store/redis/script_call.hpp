#pragma once
// One call of a script, as a value: what is sent, and what an answer proves.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "../../wire/connection.hpp"
#include "../../wire/exchange.hpp"
#include "../../wire/resp.hpp"
#include "../../wire/script.hpp"
#include "redlease/clock.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// When a script is sent as text. Otherwise it is called by its digest. A server that does not know the digest executes
// nothing.
enum class Text : std::uint8_t {
  when_needed,   // when the server has answered that it does not know the script
  behind_doubt,  // also if no answer came: then right behind the call, and its reply is not read
  at_once,       // this process may end before it reads the answer
};

// A script with its keys and arguments, in this order. The words belong to the command that made the call.
struct ScriptCall {
  const Script& script;
  std::size_t keys;
  std::span<const std::string_view> words;
  // Send a PING in front. A server answers the client whose script it ran before it writes to those that the script
  // published to, unless it owes that client an answer already. So with a PING the next holder hears first.
  bool ping{false};
  Text text{Text::when_needed};
};

REDLEASE_EXPORT void append_evalsha(std::string& frame, const ScriptCall&);
REDLEASE_EXPORT void append_eval(std::string& frame, const ScriptCall&);

// Whether the server answered that it does not know the digest. This proves that nothing was executed.
bool needs_eval(const Reply&) noexcept;

// What to send for one call until it is answered: the digest, then the text if the server needs it.
class ScriptExchange {
 public:
  explicit ScriptExchange(const ScriptCall& call, bool asking = false) noexcept
      : call_(call), asking_(asking), by_text_(call.text == Text::at_once) {}

  // Appends the next request. Returns the number of its replies, of which the last one counts.
  std::size_t append_next(std::string& frame) const;
  // True: this reply answers the call. False: send the next request.
  bool saw_reply(const Reply&) noexcept;

 private:
  const ScriptCall& call_;
  const bool asking_;  // see Asking
  bool by_text_;
  bool again_{false};
};

// The result of a call.
struct ScriptAnswer {
  Delivery delivery{Delivery::not_executed};
  bool replied{false};  // the server sent a reply, be it an error
  // The script's reply, valid until the connection's next call; null if there is none.
  const Reply* reply{nullptr};
  // The command that the server refused inside the script, if that is why there is no reply.
  std::string_view refused{};
  // Why there is no reply. `not_executed` proves that nothing was executed, `in_doubt` proves nothing.
  Error error{};
  // The time before the first byte of the answered request left.
  Deadline sent{};
  // An earlier attempt was not answered and may have been executed.
  bool doubted{false};
  // The server's name, for error messages.
  std::string_view server{};
};

// Whether the reply is an array with exactly these elements: 'i' an integer, 't' a text, 'a' an array. Every reply is
// checked before it is read, since it may come from a proxy.
bool has_shape(const Reply&, std::string_view shape) noexcept;

// The error of a request that reached a server which has become a replica.
Error no_longer_primary(std::string_view server);

// Interprets the connection's reply to a script. The table in server_errors says what an error reply means. If the
// server has become a replica since the sentinels named it, the connection counts as closed before anything was
// executed.
REDLEASE_EXPORT ScriptAnswer answer_of(Connection&, Deadline sent);

// Whether there is a reply and `fits` accepts it as one that the script gives. Any other reply proves nothing.
template <class Fits>
bool understood(ScriptAnswer& answer, Fits fits) {
  if (answer.reply != nullptr && !fits(*answer.reply)) {
    answer.delivery = Delivery::in_doubt;
    answer.reply = nullptr;
    answer.error = {Errc::bad_reply,
                    std::string(answer.server).append(" answered something that the script never says")};
  }
  return answer.reply != nullptr;
}

// Says that a request may have been executed, unless the error says so already. `replied`: see ScriptAnswer.
Error in_doubt(Error why, bool replied);

// Why there is no reply. If the call is in doubt, the code is unknown_outcome.
Error failure_of(ScriptAnswer&&);

// Sends the call on this connection, behind the requests that are not answered yet, and waits for its reply.
ScriptAnswer run(Connection&, const ScriptCall&, const Limits&, const Clock&);

// Sends the script's text, behind all earlier requests. Does not wait for a reply, and at most 5 ms for room in the
// socket's buffer.
void send_text(Connection&, const ScriptCall&);

}  // namespace redlease::inline v0::detail
