#include "sentinels.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "../base/address_text.hpp"
#include "../base/helper_names.hpp"
#include "../base/nap.hpp"
#include "../base/number.hpp"
#include "../base/out_of_memory.hpp"
#include "../base/poll.hpp"
#include "../base/thread.hpp"
#include "decimal.hpp"
#include "dialer.hpp"
#include "server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis question_limit{1'000};  // the limit of one question
// The pause between two questions to one sentinel. It grows while the sentinel does not answer.
constexpr Millis shortest_question_pause{50}, longest_pause_when_silent{1'000};
// A hung sentinel reports no failover, and no error either, so it is asked again after this time.
constexpr std::chrono::seconds silence{30};
// How long a new process waits for other sentinels after the first answer.
constexpr Millis first_choice{50};

// The configuration epoch in the reply to SENTINEL MASTER: names and values in turn. 0 if the user may not ask.
std::int64_t epoch_in(const Reply& reply) noexcept {
  for (std::size_t i = 0; i + 1 < reply.elements; i += 2) {
    if (reply.items[i].text == "config-epoch") return to_number(reply.items[i + 1].text);
  }
  return 0;
}

}  // namespace

Sentinels::Sentinels(const Endpoint& group) : group_(group) {
  for (const Endpoint& at : group.sentinels) sentinels_.emplace_back().at = &at;
}

Sentinels::~Sentinels() {
  for (Sentinel& each : sentinels_) {
    each.thread.request_stop();
    each.woken.set();
  }
  for (Sentinel& each : sentinels_) {
    if (each.thread.joinable()) each.thread.join();  // before any of them is destroyed: each thread reads all answers
  }
}

void Sentinels::start() {
  for (Sentinel& each : sentinels_) {
    if (each.thread.joinable()) continue;
    each.thread = start_thread("redlease-watch", [this, &each](const std::stop_token& stop) { follow(each, stop); });
  }
}

Result<Primary> Sentinels::primary(const Limits& limits) {
  const MutexLock lock(mutex_);
  try {
    start();
  } catch (const std::system_error&) {
    if (!primary_) throw;  // the threads that run have named it
  }
  const auto nobody_knows = [&]() REDLEASE_REQUIRES(mutex_) {
    return std::ranges::all_of(sentinels_, [](const Sentinel& each) { return each.tries > 0 && !each.answer; });
  };
  while (!settled()) {
    if (nobody_knows()) return why_unknown();
    if (limits.stop.stop_requested()) {
      return Error{Errc::cancelled,
                   fmt::format("a stop was requested while {} was asked for the primary", group_.display)};
    }
    if (LeaseClock::now() >= limits.deadline) {
      if (primary_) break;
      return Error{Errc::timed_out,
                   fmt::format("no sentinel of {} named the primary within the limit", group_.display)};
    }
    const Deadline until = settled_at_;  // the first answer changes it
    told_.wait_for(mutex_, limits.stop, slice(std::min(limits.deadline, until)),
                   [&]() REDLEASE_REQUIRES(mutex_) { return settled() || nobody_knows() || settled_at_ != until; });
  }
  // It was given up because it has become a replica, but no sentinel has named another server yet.
  if (primary_->given_up.stop_requested()) primary_->given_up = std::stop_source();
  return *primary_;
}

// A sentinel that is cut off from the others may be near, and be the first to answer. It names the former primary.
bool Sentinels::settled() const {
  if (!primary_) return false;
  const auto answers = std::ranges::count_if(sentinels_, [](const Sentinel& each) { return each.answer.has_value(); });
  return 2 * static_cast<std::size_t>(answers) > sentinels_.size() || LeaseClock::now() >= settled_at_ ||
         std::ranges::all_of(sentinels_, [](const Sentinel& each) { return each.tries > 0; });
}

void Sentinels::ask_again() noexcept {
  for (const Sentinel& each : sentinels_) each.woken.set();
}

Error Sentinels::why_unknown() const {
  std::string reasons;
  std::error_code code = sentinels_.front().error.code;
  for (const Sentinel& each : sentinels_) {
    reasons += fmt::format("{}{}", reasons.empty() ? "" : "; ", each.error.detail);
    // One sentinel that may come back is reason enough to go on waiting.
    if (is_passing(each.error.code)) code = each.error.code;
  }
  return {code, fmt::format("no sentinel names the primary {}: {}", in_quotes(group_.primary), reasons)};
}

void Sentinels::follow(Sentinel& sentinel, const std::stop_token& stop) noexcept {
  Millis pause{};
  while (!stop.stop_requested()) {
    const Deadline begun = LeaseClock::now();
    bool answered = false;
    try {
      answered = ask(sentinel, stop);
    } catch (const std::exception&) {
      const MutexLock lock(mutex_);
      sentinel.error = OutOfMemory();
      ++sentinel.tries;
      told_.notify_all();
    }
    pause =
        answered ? shortest_question_pause : std::clamp(pause * 2, shortest_question_pause, longest_pause_when_silent);
    nap({deadline_after(begun, pause), stop});
  }
}

// Asks for the primary, and returns when it is time to ask again. False: there was no answer.
bool Sentinels::ask(Sentinel& sentinel, const std::stop_token& stop) {
  sentinel.woken.clear();
  const Limits limits{deadline_in(question_limit), stop};
  auto opened = Dialer(*sentinel.at).open(limits);
  if (!opened.has_value()) {
    saw(sentinel, opened.error());
    return false;
  }
  Connection& connection = *opened.value();
  Result<Answer> answer = asked(connection, group_.primary, limits);
  const bool answered = answer.has_value();
  saw(sentinel, std::move(answer));
  if (answered) listen(sentinel, connection, stop);
  return answered;
}

// Sends everything at once: a failover between the answer and the subscription would be missed.
Result<Sentinels::Answer> Sentinels::asked(Connection& connection, std::string_view primary, const Limits& limits) {
  std::string& frame = connection.frame();
  append_command(frame, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", primary});
  append_command(frame, {"SENTINEL", "MASTER", primary});
  append_command(frame, {"SUBSCRIBE", "+switch-master"});
  if (!connection.send(frame, limits, 3)) return connection.error();
  const Reply* reply = connection.next_owed(limits);
  if (reply == nullptr) return connection.why_silent(limits.stop.stop_requested());
  if (reply->is_error()) {
    const std::string text(quotable(reply->text));
    const Errc code = classify(text).code;
    return Error{code, fmt::format("{} answered {}{}", connection.server(), text,
                                   code == Errc::denied ? "" : ". Is it a sentinel?")};
  }
  if (reply->kind == Reply::Kind::nil) {
    return Error{Errc::resolve_failed, fmt::format("{} watches no primary of that name", connection.server())};
  }
  if (reply->kind != Reply::Kind::array || reply->elements != 2) {
    return Error{Errc::bad_reply, fmt::format("{} gave no address. Is it a sentinel?", connection.server())};
  }
  const std::string &host = reply->items[0].text, &port_text = reply->items[1].text;
  const auto port = number_in<std::uint16_t>(port_text);
  if (host.empty() || port.value_or(0) == 0) {
    return Error{
        Errc::bad_reply,
        fmt::format("{} says that the primary is at '{}', port '{}'. See replica-announce-ip and replica-announce-port",
                    connection.server(), host, port_text)};
  }
  Answer answer{host, *port, 0};
  reply = connection.next_owed(limits);
  if (reply == nullptr) return connection.why_silent(limits.stop.stop_requested());
  answer.epoch = epoch_in(*reply);
  if (connection.next_owed(limits) == nullptr) return connection.why_silent(limits.stop.stop_requested());
  return answer;
}

// Returns when the sentinel reports a failover of this primary, when it falls silent, and after ask_again().
void Sentinels::listen(Sentinel& sentinel, Connection& connection, const std::stop_token& stop) const noexcept {
  const Deadline until = deadline_in(silence);
  for (Deadline now = LeaseClock::now(); now < until && !stop.stop_requested(); now = LeaseClock::now()) {
    while (const Reply* said = connection.hear({Deadline::min(), {}})) {
      // The name, then the former address and the new one.
      const bool message = said->kind == Reply::Kind::array && said->elements == 3;
      if (message && said->items[2].text.starts_with(group_.primary + " ")) return;
    }
    if (connection.dead()) return;
    pollfd polled[]{{connection.descriptor(), POLLIN, 0}, {sentinel.woken.descriptor(), POLLIN, 0}};
    (void)poll_for(polled, until - now);
    if (polled[1].revents != 0) return;
  }
}

void Sentinels::saw(Sentinel& sentinel, Result<Answer> answer) {
  const MutexLock lock(mutex_);
  ++sentinel.tries;
  sentinel.answer.reset();
  if (answer.has_value()) {
    sentinel.answer = std::move(answer).value();
    choose();
  } else {
    sentinel.error = answer.error();
    if (sentinel.error.code == Errc::denied && !sentinel.at->credential_cache) {
      sentinel.error.detail += sentinel.at->password
                                   ? ". Sentinels have users of their own: see sentinel_password in the URL"
                                   : ". A sentinel has a login of its own: add ?sentinel_password=… to the URL";
    }
  }
  told_.notify_all();
}

// Takes the answer with the highest epoch as the primary.
void Sentinels::choose() {
  const Answer* best = nullptr;
  for (const Sentinel& each : sentinels_) {
    if (each.answer && (best == nullptr || each.answer->epoch > best->epoch)) best = &*each.answer;
  }
  if (best == nullptr) return;
  const auto named = [&](const auto& server) { return server.host == best->host && server.port == best->port; };
  if (primary_ && !named(primary_->endpoint) && best->epoch < epoch_) {
    // This sentinel is probably cut off from the others. But if most agree, somebody has configured the primary again,
    // and its epochs have restarted at 0.
    const auto agree =
        std::ranges::count_if(sentinels_, [&](const Sentinel& each) { return each.answer && named(*each.answer); });
    if (2 * static_cast<std::size_t>(agree) <= sentinels_.size()) return;
  }
  epoch_ = best->epoch;
  if (primary_ && named(primary_->endpoint)) return;
  Primary next{group_};
  next.endpoint.sentinels.clear();
  next.endpoint.host = best->host;
  next.endpoint.port = best->port;
  next.endpoint.display = display_of(next.endpoint);
  if (primary_) {
    primary_->given_up.request_stop();
  } else {
    settled_at_ = deadline_in(first_choice);
  }
  primary_ = std::move(next);
}

}  // namespace redlease::inline v0::detail
