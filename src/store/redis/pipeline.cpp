#include "pipeline.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "../../base/out_of_memory.hpp"
#include "../../os/poll.hpp"
#include "../../os/thread.hpp"
#include "lua_text.hpp"

namespace redlease::inline v0::detail {

namespace {

// The most bytes that may be sent and not answered yet. They fit into the socket's buffer, so that flush() never waits
// for a server that does not read. A new TCP connection takes about 76 KiB (Linux 6.18, not over loopback).
constexpr std::size_t most_on_the_way = std::size_t{64} * 1024;

constexpr Millis longest_redial_pause{250};
// After a connection that ended right behind an answer, as after the refusal of a replica: the next may lead there too.
constexpr Millis pause_after_refusal{50};
// How long an answer may take until it is overdue: as long as connecting took, within these bounds.
constexpr Millis shortest_patience{50}, longest_patience{500};

}  // namespace

void poll_until(std::span<pollfd> polled, Deadline until) noexcept {
  const Deadline now = LeaseClock::now();  // `until` may be Deadline::min()
  (void)poll_for(polled, std::min<LeaseClock::duration>(std::max(until, now) - now, Millis(1'000)));
}

Pipeline::Pipeline(std::string_view server, Open open, const Waker& woken, First first)
    : server_(server), open_(std::move(open)), woken_(woken), first_(first) {}

std::uint8_t Pipeline::place_of(const Script& script) noexcept {
  static_assert(lua::script_count <= std::tuple_size_v<decltype(scripts_)>, "every script needs a place");
  std::uint8_t place = 0;
  while (scripts_[place].script != &script && scripts_[place].script != nullptr) ++place;
  if (scripts_[place].script == nullptr) {
    scripts_[place] = {&script, first_ == First::text ? Known::no : Known::yes, false};
  }
  return place;
}

bool Pipeline::ready(LeaseClock::duration limit, Listener& listener) {
  if (line_ && line_->late) {
    // The connection may be dead without a sign. What is due goes out on a new one; the old one may still answer.
    if (slow_) lose(*slow_, listener);
    take_back();
    slow_ = std::exchange(line_, std::nullopt);
    ++breaks_;
    trouble_ = no_answer(server_);
  }
  if (!line_ && slow_ && slow_->sent.empty()) {  // it has answered everything
    line_ = std::exchange(slow_, std::nullopt);
    trouble_.reset();
  }
  wanted_ = !line_;
  if (wanted_) connect(limit);
  return line_ && line_->size < most_on_the_way;
}

bool Pipeline::overdue() const noexcept {
  if (slow_ && !slow_->sent.empty()) return true;
  if (!line_ || line_->sent.empty()) return false;
  const Request& first = line_->sent.front();
  return first.limit != Deadline::max() && LeaseClock::now() > first.limit - first.op_timeout + patience_;
}

bool Pipeline::busy() const noexcept { return line_ && line_->size >= most_on_the_way && !overdue(); }

void Pipeline::connect(LeaseClock::duration limit) {
  const Deadline now = LeaseClock::now();
  if (connecting_) {
    // This attempt may have a longer limit than the requests that wait now. When theirs is over, it is ended, so that
    // another can begin.
    if (cut_short_) return;
    enough_at_ = deadline_after(dialled_at_, limit);
    if (now < enough_at_) return;
    cut_short_ = true;
    connector_.request_stop();
    return;
  }
  if (now < connect_at_) return;
  cut_short_ = false;
  dialled_at_ = now;
  enough_at_ = deadline_after(now, limit);
  try {
    connector_ = start_thread("redlease-dial", [this, limit](const std::stop_token& stop) { dial(limit, stop); });
  } catch (const std::system_error& error) {
    opened({{Errc::connect_failed, fmt::format("no thread to connect to {} on: {}", server_, error.what())}});
  }
  connecting_ = true;  // last, since the above may throw
}

void Pipeline::dial(LeaseClock::duration limit, const std::stop_token& stop) noexcept {
  try {
    opened(open_({deadline_in(limit), stop}));
  } catch (...) {
    opened({{Errc::connect_failed, out_of_memory}});
  }
}

void Pipeline::opened(Result<std::unique_ptr<Connection>> result) {
  {
    const MutexLock lock(mutex_);
    opened_.emplace(std::move(result));
    connect_time_ = LeaseClock::now() - dialled_at_;
  }
  woken_.set();
}

std::optional<Pipeline::Attempt> Pipeline::attempt() {
  if (!connecting_) return std::nullopt;
  std::optional<Result<std::unique_ptr<Connection>>> opened;
  Attempt attempt{};
  {
    const MutexLock lock(mutex_);
    opened.swap(opened_);
    attempt.took = connect_time_;
  }
  if (!opened) return std::nullopt;
  connecting_ = false;
  if (connector_.joinable()) connector_.join();  // it has nothing left to do, and keeps its stack until then
  if (opened->has_value()) {
    pause_ = {};
    patience_ = std::clamp<LeaseClock::duration>(attempt.took, shortest_patience, longest_patience);
    if (!line_) line_.emplace(std::move(opened->value()));
    if (first_ == First::text) {
      for (ScriptState& script : scripts_) script.known = Known::no;
    }
    trouble_.reset();
    return attempt;
  }
  pause_ = std::min<LeaseClock::duration>(std::max<LeaseClock::duration>(pause_ * 2, Millis(5)), longest_redial_pause);
  connect_at_ = deadline_in(pause_);
  attempt.error = opened->error();
  if (cut_short_ && attempt.error->code == Errc::cancelled) {  // not by the caller
    attempt.error = {Errc::timed_out, fmt::format("{} did not answer in time when the connection was made", server_)};
  }
  trouble_ = attempt.error;
  return attempt;
}

void Pipeline::add(const ScriptCall& call, const Request& request) {
  const std::uint8_t place = place_of(call.script);
  ScriptState& script = scripts_[place];
  // The first of each batch contains the script's text if this process may end before it reads that the server needs
  // it.
  const bool with_text = script.known == Known::no || (call.text == Text::at_once && !script.text_sent);
  add(request, place, [&] { with_text ? append_eval(frame_, call) : append_evalsha(frame_, call); });
  if (!with_text) return;
  script.text_sent = true;
  if (script.known == Known::no) script.known = Known::asked;  // the requests that follow can use the digest
}

void Pipeline::add(std::string_view frame, const Request& request) {
  add(request, no_script, [&] { frame_.append(frame); });
}

// `append`: appends the request's own bytes to `frame_`.
template <class Append>
void Pipeline::add(Request request, std::uint8_t script, Append append) {
  if (added_ == 0) frame_.clear();
  const std::size_t before = frame_.size();
  request.script = script;
  try {
    if (line_->connection->asking()) append_command(frame_, {"ASKING"});
    append();
    request.size = static_cast<std::uint32_t>(frame_.size() - before);
    line_->sent.push_back(request);
  } catch (...) {
    frame_.resize(before);  // bytes without a request in `sent` would shift all later answers
    throw;
  }
  line_->size += request.size;
  ++added_;
}

// Drops the requests that were added and not sent, because there was no memory for the rest. The caller adds them
// again.
void Pipeline::take_back() noexcept {
  if (added_ == 0) return;
  line_->sent.pop_back(std::exchange(added_, 0));
  line_->size -= frame_.size();
  for (ScriptState& script : scripts_) script.text_sent = false;
  unlearn();
}

// Forgets the scripts whose text may not have reached the server.
void Pipeline::unlearn() noexcept {
  for (ScriptState& script : scripts_) {
    if (script.known == Known::asked) script.known = Known::no;
  }
}

void Pipeline::flush(Deadline at, const Limits& limits, Listener& listener) {
  if (added_ == 0) return;
  const Deadline now = LeaseClock::now();
  for (Request& sent : line_->sent.all().last(added_)) {
    sent.at = at;
    sent.limit = deadline_after(now, sent.op_timeout);
    next_limit_ = std::min(next_limit_, sent.limit);
  }
  for (ScriptState& script : scripts_) script.text_sent = false;
  const std::size_t replies = std::exchange(added_, 0) * (line_->connection->asking() ? 2 : 1);
  if (!line_->connection->send(frame_, limits, replies)) {
    lose(*line_, listener);
    line_.reset();
  }
}

std::array<pollfd, 2> Pipeline::descriptors() const noexcept {
  return {pollfd{line_ ? line_->connection->descriptor() : -1, POLLIN, 0},
          pollfd{slow_ ? slow_->connection->descriptor() : -1, POLLIN, 0}};
}

Deadline Pipeline::until() noexcept {
  Deadline until = next_limit_;
  if (wanted_ && !connecting_) until = std::min(until, connect_at_);
  if (wanted_ && connecting_ && !cut_short_) until = std::min(until, enough_at_);
  wanted_ = false;  // until ready() is called again
  return until;
}

void Pipeline::read(std::span<const pollfd> polled, Deadline now, Listener& listener) {
  now_ = now;
  for (auto* line : {&line_, &slow_}) {
    if (!*line) continue;
    const bool ready = polled[line == &line_ ? 0 : 1].revents != 0 || (*line)->unread;
    if (ready && !read(**line, listener)) line->reset();
  }
  if (now_ >= next_limit_) tell_late(listener);
}

void Pipeline::tell_late(Listener& listener) {
  std::shared_ptr<const Error> error;
  next_limit_ = Deadline::max();
  for (auto* line : {&line_, &slow_}) {
    if (!*line) continue;
    // If a request before the blocking one is unanswered too, the connection may be dead.
    const bool blocked = !(*line)->sent.empty() && (*line)->sent.front().blocks && (*line)->sent.front().limit > now_;
    for (Request& sent : (*line)->sent.all()) {
      if (sent.late) continue;
      if (sent.limit > now_) {
        next_limit_ = std::min(next_limit_, sent.limit);
        continue;
      }
      if (!error) {
        error = shared_error([&] {
          return Error{Errc::unknown_outcome, fmt::format("{} did not answer within the limit, and may yet", server_)};
        });
      }
      sent.late = true;
      if (!blocked) (*line)->late = true;
      listener.late(sent, error);
    }
  }
}

bool Pipeline::read(Line& line, Listener& listener) {
  if (line.sent.empty()) {
    if (line.connection->quiet()) return true;
    ++breaks_;
    return false;
  }
  line.unread = true;
  bool heard = false;
  while (line.connection->next_owed() != nullptr) {
    if (line.connection->asking() && !std::exchange(line.may_ask, !line.may_ask)) continue;
    const Request answered = line.sent.front();
    line.sent.pop_front();  // before anything can throw, so that the next reply is not taken for this one
    line.size -= answered.size;
    line.late = !line.sent.empty() && line.sent.front().late;
    hear(answered, *line.connection, listener);
    heard = true;
  }
  line.unread = false;
  if (heard && line.connection->dead()) connect_at_ = std::max(connect_at_, deadline_in(pause_after_refusal));
  if (line.connection->dead()) lose(line, listener);
  return !line.connection->dead();
}

void Pipeline::hear(const Request& request, Connection& connection, Listener& listener) {
  if (request.script == no_script) return listener.answered(request, connection);
  Known& script = scripts_[request.script].known;
  if (needs_eval(connection.reply())) {
    if (script == Known::yes) script = Known::no;
    return listener.again(request);
  }
  // Before anything that may run out of memory. A script that refuses has run, so the server knows it.
  if (script == Known::asked) script = connection.reply().is_error() ? Known::no : Known::yes;
  listener.answered(request, connection);
}

void Pipeline::lose(Line& line, Listener& listener) {
  if (line_ && &line == &*line_) added_ = 0;
  unlearn();
  ++breaks_;
  // Cleared in any case. If memory is short, some requests get no answer, and the caller sends them again.
  const Fifo<Request> lost = std::exchange(line.sent, {});
  line.size = 0;
  if (lost.empty()) return;
  const auto error = shared_error([&] { return in_doubt(line.connection->why_silent(), false); });
  for (const Request& each : lost.all()) listener.lost(each, error);
}

}  // namespace redlease::inline v0::detail
