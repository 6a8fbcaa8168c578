#include "inbox.hpp"

#include <algorithm>
#include <atomic>
#include <functional>
#include <stop_token>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "../../os/poll.hpp"
#include "../../wire/dialer.hpp"
#include "../../wire/server_errors.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr std::string_view channel_prefix = "redlease:inbox:";

// The client's id, as in its tokens, and a number that is unique in this process.
std::string fresh_name() {
  static std::atomic<std::uint64_t> last{0};
  const std::string token = OwnerToken::generate().str();
  return token.substr(0, token.find('.') + 1) + std::to_string(++last);
}

// Waits until there is something to read, `signal` is set, or the time has come.
void await(int readable, const Waker& signal, Deadline until) noexcept {
  const auto left = std::clamp<LeaseClock::duration>(until - LeaseClock::now(), {}, std::chrono::seconds(1));
  pollfd polled[]{{readable, POLLIN, 0}, {signal.descriptor(), POLLIN, 0}};
  (void)poll_for(polled, left);
}

}  // namespace

Subscription::Subscription(Dialer& dialer, std::shared_ptr<Observer> observer, std::string name)
    : dialer_(dialer), observer_(std::move(observer)), name_(name.empty() ? fresh_name() : std::move(name)) {}

WaitSession::Subscribed Subscription::connect(const Limits& limits) {
  connection_.reset();
  const bool closed_before = std::exchange(closed_on_subscribe_, false);
  auto opened = dialer_.open(limits, observer_.get());
  error_ = opened.has_value() ? Error{} : opened.error();
  if (!opened.has_value()) return WaitSession::Subscribed::no;
  std::unique_ptr<Connection> connection = std::move(opened).value();
  std::string& frame = connection->frame();
  append_command(frame, {"SUBSCRIBE", fmt::format("{}{}", channel_prefix, name_)});
  if (connection->call(frame, limits) != Delivery::answered || connection->logged_out()) {
    error_ = connection->error();
    // Once: the server may be restarting. Twice in a row: it is a proxy that does not know SUBSCRIBE.
    closed_on_subscribe_ = error_.code == Errc::connection_closed;
    if (!closed_before || !closed_on_subscribe_) return WaitSession::Subscribed::no;
    error_.detail += "; waiters take their turns by asking";
    return WaitSession::Subscribed::refused;
  }
  if (connection->reply().is_error()) {
    const std::string text(quotable(connection->reply().text));
    const Errc code = classify(text).code;
    error_ = advised({code, fmt::format("{} refused SUBSCRIBE {}{} ({}); waiters take their turns by asking",
                                        dialer_.server(), channel_prefix, name_, text)},
                     text);
    return code == Errc::not_ready ? WaitSession::Subscribed::no : WaitSession::Subscribed::refused;
  }
  connection_ = std::move(connection);
  return WaitSession::Subscribed::yes;
}

const std::string* Subscription::next(const Limits& limits, WaitSession::Silence& silence) {
  std::optional<std::stop_callback<std::function<void()>>> wake;
  const bool stoppable = limits.stop.stop_possible();
  if (stoppable && connection_) {
    try {
      if (!waker_) waker_.emplace();
    } catch (const std::system_error& error) {  // out of descriptors: the inbox counts as lost
      error_ = {Errc::connection_closed, fmt::format("no descriptor to wait with: {}", error.what())};
      connection_.reset();
      silence = WaitSession::Silence::inbox_lost;
      return nullptr;
    }
    waker_->clear();
    wake.emplace(limits.stop, [&signal = *waker_] { signal.set(); });
  }
  while (connection_) {
    // Without a stop token, hear() itself can wait until the deadline, which takes one system call.
    const Reply* const said = connection_->hear({stoppable ? Deadline::min() : limits.deadline, {}});
    if (said != nullptr) {
      if (said->kind == Reply::Kind::array && said->elements == 3 && said->items[0].text == "message") {
        return &said->items[2].text;
      }
      continue;
    }
    if (connection_->dead()) break;
    silence = limits.stop.stop_requested() ? WaitSession::Silence::stopped : WaitSession::Silence::time_is_up;
    if (silence == WaitSession::Silence::stopped || LeaseClock::now() >= limits.deadline) return nullptr;
    if (stoppable) await(connection_->descriptor(), *waker_, limits.deadline);
  }
  if (connection_) error_ = connection_->error();
  connection_.reset();
  silence = WaitSession::Silence::inbox_lost;
  return nullptr;
}

}  // namespace redlease::inline v0::detail
