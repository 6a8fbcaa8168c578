#pragma once
// Sends the renewals and releases of the background, many at a time, over a connection of its own.
#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "../../os/waker.hpp"
#include "../../wire/dialer.hpp"
#include "../answers.hpp"
#include "meta_refresh.hpp"
#include "pipeline.hpp"
#include "redlease/store/batch_executor.hpp"
#include "replica_acks.hpp"

namespace redlease::inline v0::detail {

class RedisBatchExecutor final : public BatchExecutor, private Pipeline::Listener {
 public:
  // Both must outlive it. `acks`: what must have each renewal.
  RedisBatchExecutor(Dialer&, const Clock&, const Acks&, Millis retention);
  bool ready(LeaseClock::duration limit) override { return pipeline_.ready(limit, *this); }
  void add(const Task& task) override { add(task, meta_refresh(task.ttl)); }
  void add(const Task&, MetaRefresh);
  void flush(const Limits&) override;
  void wait(Deadline until, News&) override;
  void wake() noexcept override { waker_.set(); }

  // For a thread that waits for several of these: what to poll, and until when, before it calls wait().
  std::array<pollfd, 3> descriptors() const noexcept {
    const auto [line, slow] = pipeline_.descriptors();
    return {pollfd{waker_.descriptor(), POLLIN, 0}, line, slow};
  }
  Deadline until() noexcept { return pipeline_.until(); }
  // Whether it has no task and is not connecting.
  bool idle() const noexcept {
    return !pipeline_.connecting() && pipeline_.in_flight() == 0 && unconfirmed_.empty() && answers_.empty();
  }

 private:
  void answered(const Pipeline::Request&, Connection&) override;
  void again(const Pipeline::Request&) override;
  void late(const Pipeline::Request&, const std::shared_ptr<const Error>&) override;
  void lost(const Pipeline::Request&, const std::shared_ptr<const Error>&) override;
  void take_attempt(News&);
  void ask_about_renewals();
  void give_up_unasked();
  void ended(const Pipeline::Request& question) noexcept;
  void unanswered(const Pipeline::Request& question, const std::shared_ptr<const Error>&);
  template <class Which>
  void confirm(Which, const std::shared_ptr<const Error>&) noexcept;

  // A renewal that the server has executed, and that its replicas may not have yet.
  struct Unconfirmed {
    const Connection* on;  // the one on which the server was asked about them
    Deadline limit;        // of the renewal
    Answer answer;
  };

  const Clock& clock_;
  const Acks acks_;
  const Millis retention_;
  LeaseClock::duration to_confirm_{LeaseClock::duration::max()};  // the shortest time left to those to ask about
  // Connections that still owe an answer about replicas: the one last asked, and the one asked before it.
  const Connection* asked_{nullptr};
  const Connection* asked_before_{nullptr};
  std::vector<Unconfirmed> unconfirmed_;
  std::string frame_;
  Waker waker_;  // ends a wait
  Answers answers_;
  Pipeline pipeline_;
};

}  // namespace redlease::inline v0::detail
