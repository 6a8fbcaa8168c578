#pragma once
// One request to all servers of a quorum.
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "../../plan/quorum_round.hpp"
#include "../redis/pipeline.hpp"
#include "../redis/script_call.hpp"
#include "lanes.hpp"
#include "quorum_nodes.hpp"
#include "redlease/clock.hpp"
#include "redlease/error.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// What is asked, and what follows from the answers. run() does the I/O.
class QuorumCall {
 public:
  virtual ~QuorumCall() = default;

  // The call for this server. Valid until the next function is called.
  virtual const ScriptCall& call(std::size_t node, const Connection&) = 0;
  // The server answered, or no answer will come: see ScriptAnswer::delivery. The reply is valid during the call.
  virtual void saw(std::size_t node, ScriptAnswer&&, Connection*) = 0;
  // What to send to this server next, after an answer. Null: nothing.
  virtual const ScriptCall* more(std::size_t, const Connection&) { return nullptr; }
  // Why this server is not asked. Empty: it is.
  virtual std::optional<Error> barred(std::size_t) { return std::nullopt; }
  virtual bool decided(Deadline now) const = 0;
  // When it will be decided without another answer.
  virtual Deadline until() const { return Deadline::max(); }
};

// Writes to all servers before it reads from any, and reads until the call is decided or the limits are reached.
// Answers that come later are dropped. A server that did not answer lately, or that cannot be reached, is not waited
// for if the others are a majority.
class QuorumRun final : private Pipeline::Listener {
 public:
  QuorumRun(Lanes&, QuorumCall&, const Clock&, Observer*);
  void run(const Limits&);

 private:
  enum class Stage : std::uint8_t { unsent, sent, done };

  void answered(const Pipeline::Request&, Connection&) override;
  void again(const Pipeline::Request&) override;
  void late(const Pipeline::Request&, const std::shared_ptr<const Error>&) override {}
  void lost(const Pipeline::Request&, const std::shared_ptr<const Error>&) override;
  void send(std::size_t node, LeaseClock::duration left);
  void add(std::size_t node, const ScriptCall&, LeaseClock::duration left);
  void fail(std::size_t node, Error);
  bool majority_ready() const noexcept;

  Lanes& lanes_;
  QuorumCall& call_;
  const Clock& clock_;
  Observer* const observer_;
  const std::uint64_t round_;
  std::array<Stage, most_nodes> stages_{};
  std::array<bool, most_nodes> replied_{};
};

// Connects to all servers, and waits a moment for slow ones. If the first call reached only a bare majority, its lease
// would be stored only there until the first renewal, and the failure of one server would end it.
void introduce(Lanes&, const Limits&, Observer*);

// Sends one call to one server behind all earlier ones, and does not wait for the answer. False: there is no
// connection. `listener`: hears of the other requests on these connections, if there are any that matter.
bool send_behind(Lanes&, std::size_t node, const ScriptCall&, Pipeline::Listener* listener = nullptr);

}  // namespace redlease::inline v0::detail
