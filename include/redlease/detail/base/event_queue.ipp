#include "redlease/detail/base/event_queue.hpp"

#include <array>
#include <utility>

namespace redlease::inline v0::detail {
namespace {

// The queue keeps its memory for reuse, but frees it if it has grown beyond this many events.
constexpr std::size_t max_retained = 4'096;

constexpr std::array event_texts{&Event::key, &Event::server, &Event::holder, &Event::label};

bool is_frequent(Event::Kind kind) noexcept {
  using enum Event::Kind;
  return kind == renewed || kind == renew_failed || kind == connected || kind == connect_failed;
}

}  // namespace

void EventQueue::add(const Event& event) noexcept {
  const std::size_t capacity = is_frequent(event.kind) ? max_frequent : max_events;
  if (events_.size() >= capacity) {
    ++dropped_;
    return;
  }
  for (const auto text : event_texts) texts_.append(event.*text);
  events_.push_back({event, event.error != nullptr ? std::optional(*event.error) : std::nullopt});
}

void EventQueue::restore(Item& item, std::string_view& texts) noexcept {
  for (const auto member : event_texts) {
    std::string_view& text = item.event.*member;
    text = texts.substr(0, text.size());
    texts.remove_prefix(text.size());
  }
  item.event.error = item.error ? &*item.error : nullptr;
}

void EventQueue::take(EventQueue& other) noexcept {
  dropped_ += std::exchange(other.dropped_, 0);
  if (events_.empty()) {
    events_.swap(other.events_);
    texts_.swap(other.texts_);
    return;
  }
  std::string_view texts = other.texts_;
  for (Item& item : other.events_) {
    restore(item, texts);
    add(item.event);
  }
  other.clear();
}

void EventQueue::deliver(Observer& observer, std::string_view server, const std::atomic<Deadline>& until) noexcept {
  const auto in_time = [&] {
    const Deadline end = until;
    return end == Deadline::max() || LeaseClock::now() < end;
  };
  std::string_view texts = texts_;
  std::size_t delivered = 0;
  for (Item& item : events_) {
    if (!in_time()) break;
    ++delivered;
    restore(item, texts);
    if (item.event.server.empty()) item.event.server = server;
    observer.on_event(item.event);
  }
  dropped_ += events_.size() - delivered;
  if (dropped_ > 0 && until.load() != Deadline::min())
    observer.on_event({.kind = Event::Kind::dropped, .server = server, .count = dropped_});
  clear();
}

void EventQueue::clear() noexcept {
  if (events_.capacity() > max_retained) {
    std::vector<Item>().swap(events_);  // assigning {} would keep the capacity
    std::string().swap(texts_);
  }
  events_.clear();
  texts_.clear();
  dropped_ = 0;
}

}  // namespace redlease::inline v0::detail
