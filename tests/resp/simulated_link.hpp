#pragma once
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "io/fake_system.hpp"
#include "redlease/detail/resp/connect.hpp"
#include "redlease/detail/resp/link.hpp"

namespace redlease::inline v0 {

// A Link to fake peers, without a handshake. A request is any text, and gets one reply.
class SimulatedLink : public SimulatedLoop {
 protected:
  struct Submission {
    LeaseClock::duration timeout{10s};
    Link::Priority priority{Link::Priority::acquire};
    std::uint64_t behind{0};
    std::stop_token stop{};
    // If this is set, the request consists of two real commands: the call's text, and then this word.
    std::string second_command{};
    // If this is set, the call's text is a command such as SUBSCRIBE, for this channel.
    std::string channel{};
  };
  struct Call : Response {
    bool pending() const { return !task.empty(); }
    std::pair<Delivery, std::error_code> failure() const { return {delivery, error.code}; }
    std::string text;
    Submission how;
    TaskGroup task;
  };
  static std::pair<Delivery, std::error_code> in_doubt(Errc code) { return {Delivery::in_doubt, code}; }
  static std::pair<Delivery, std::error_code> not_executed(Errc code) { return {Delivery::not_executed, code}; }

  Call& submit(std::string text) { return submit(std::move(text), Submission{}); }
  Call& submit(std::string text, Submission how) {
    Call& call = calls_.emplace_back();
    call.text = std::move(text);
    call.how = std::move(how);
    locked([&] { call.task.spawn(run(call)); });
    return call;
  }

  void abandon(Call& call) {
    locked([&] { call.task.cancel(); });
  }

  FakePeer& open_peer() {
    advance(ReconnectBackoff::reset_after);
    locked([&] { link_->reconnect(system_.time + 1s); });
    advance();
    return system_.peers.back();
  }

  // Until a connection that has just been opened can be replaced.
  void pass_backoff() { advance(ReconnectBackoff::min_delay * 5 / 4 + 1ms); }

  void respond(FakePeer& peer, std::string bytes) {
    peer.replies.push_back(std::move(bytes));
    advance();
  }

  struct BareDialer : Dialer {
    using Dialer::Dialer;
    Task<Opened> open(const Cancellation& cancellation) override { return connect(loop(), endpoint(), cancellation); }
  };
  BareDialer dialer_{loop_, parse_server("redis://test")};
  std::optional<Link> link_{std::in_place, dialer_, Link::Options{}};

 private:
  Task<void> run(Call& call) {
    const auto encode = [&call](Encoder& out) {
      if (!call.how.channel.empty()) {
        out.change_subscription(call.text, call.how.channel);
      } else if (call.how.second_command.empty()) {
        out.output += call.text;
        out.replies = 1;
      } else {
        out.command({call.text});
        out.command({call.how.second_command});
      }
    };
    const Cancellation cancellation = timeout(call.how.timeout, call.how.stop);
    Request request(loop_, encode, cancellation.deadline, call);
    link_->submit(request, call.how.priority, call.how.behind);
    const bool done = co_await request.wait(cancellation);
    if (!done) link_->give_up(request, cancellation.stop.stop_requested());
  }

  std::deque<Call> calls_;
};

}  // namespace redlease::inline v0
