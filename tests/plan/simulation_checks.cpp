// What must hold in every simulation.
#include <algorithm>
#include <string>

#include "simulation.hpp"
#include "support/trace_line.hpp"

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;

// As the holder sees it, whether or not the client's own events have been delayed.
bool Simulation::held(const Client& client) const noexcept {
  return client.plan && !client.idle && client.limit == Deadline::max() && !client.plan->loss() &&
         client.clock.read(now_) < client.plan->deadline();
}

void Simulation::check() {
  int holders = 0;
  for (Client& client : clients_) {
    const bool holds = held(client);
    holders += holds ? 1 : 0;
    if (holds && client.seen_lost) broken("a lost lease is held again");
    if (!holds) client.seen_lost = true;
  }
  if (holders > 1 && !forgot_) broken("two hold at once");
}

void Simulation::check_grant(const Message& message, std::uint64_t fence) {
  ++tally_.grants;
  note(&clients_[message.client], "is granted token", message.token);
  if (fence <= last_fence_) broken("a fence does not grow");
  last_fence_ = fence;
  if (std::ranges::find(withdrawn_, message.token) != withdrawn_.end()) {
    broken("what was said to be withdrawn is granted");
  }
  if (forgot_) return;
  for (const Client& client : clients_) {
    if (held(client)) broken("the server grants to another while client " + std::to_string(client.id) + " holds");
    const bool notified = client.idle || client.limit != Deadline::max() || client.plan->loss();
    if (!notified && now_ >= client.stalled_until) broken("the loss was not signalled before the next grant");
    tally_.lost_while_stalled += notified ? 0 : 1;
  }
}

void Simulation::check_renewal(const Client& client, Deadline now) {
  const RenewalPlan& plan = *client.plan;
  if (client.idle || plan.loss() || plan.next().step == RenewalPlan::Step::nothing) broken("renewed though it is over");
  if (now >= plan.deadline()) broken("renewed after the deadline");
  if (plan.deadline() == plan.cap()) broken("renewed though the deadline cannot be moved any more");
}

void Simulation::check_ask(const Client& client, Deadline now) {
  if (client.asked) broken("asked twice to stop");
  const bool late = client.begun > client.plan->deadline() - config_.stop_before;  // the grant was answered so late
  if (weather_ < Weather::stalls && !late && now > client.plan->deadline() - config_.stop_before + 10ns) {
    broken("asked too late to stop");
  }
}

void Simulation::check_loss(const Client& client, LossCause cause, Deadline now) {
  const RenewalPlan& plan = *client.plan;
  if (plan.loss() != cause) broken("lost for another cause than said");
  if (cause == LossCause::max_hold && now < plan.cap()) broken("max_hold came too early");
  if (cause == LossCause::deadline || cause == LossCause::max_hold) {
    if (now < plan.deadline()) broken("lost before its deadline");
    if (config_.stop_before > 0ms && !client.asked) broken("lost without being asked to stop");
  } else if (!forgot_) {
    broken("the server had it no longer before the deadline");
  }
  if (weather_ != Weather::calm) return;
  if (cause != LossCause::max_hold) broken("lost though the server always answered in time");
  // Where margin and stop_before leave little of the ttl, renewals come sooner.
  const Span ttl(config_.ttl);
  const Span counted = std::clamp((ttl - config_.margin - config_.stop_before) * 9 / 4, ttl / 4, ttl);
  const double thirds = 3.3 * static_cast<double>((now - client.begun + config_.op_timeout).count()) /
                        static_cast<double>(counted.count());
  if (client.renewals > thirds + 1) broken("renewed too often");
}

void Simulation::check_withdrawn(std::uint64_t token) {
  if (token == server_.holder(server_time())) broken("said to be withdrawn, and it stands");
  withdrawn_.push_back(token);
}

void Simulation::broken(std::string what) {
  note(nullptr, what.c_str());
  if (broken_.empty()) broken_ = std::move(what);
}

void Simulation::note(const Client* client, const char* what, std::uint64_t number) {
  if (trace_ == nullptr) return;
  const std::string who = client == nullptr ? "" : "client " + std::to_string(client->id) + " ";
  trace_->push_back(trace_line(now_, who, what, number));
}

}  // namespace redlease::testing_support
