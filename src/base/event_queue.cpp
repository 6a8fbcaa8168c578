#include "event_queue.hpp"

#include <new>
#include <utility>

namespace redlease::inline v0::detail {

namespace {

// Buffers for more events than this are freed after use.
constexpr std::size_t max_retained = 4'096;

}  // namespace

void EventQueue::add(Method method, std::string_view key, const Event& event, std::shared_ptr<const Error> error,
                     bool renewal) noexcept {
  push({method, event, std::move(error), key.size(), event.server.size(), renewal}, key, event.server);
}

void EventQueue::push(Item item, std::string_view key, std::string_view server) noexcept {
  const std::size_t before = names_.size();
  try {
    if (events_.size() < (item.renewal ? max_renewals : max_events)) {
      names_.append(key).append(server);
      events_.push_back(std::move(item));
      return;
    }
  } catch (const std::bad_alloc&) {
    names_.resize(before);
  }
  ++missed_;
}

void EventQueue::take(EventQueue& other) noexcept {
  missed_ += std::exchange(other.missed_, 0);
  if (events_.empty()) {
    events_.swap(other.events_);
    names_.swap(other.names_);
    return;
  }
  std::string_view names = other.names_;
  for (Item& item : other.events_) {
    const std::string_view key = names.substr(0, item.key_size);
    const std::string_view server = names.substr(key.size(), item.server_size);
    push(std::move(item), key, server);
    names.remove_prefix(key.size() + server.size());
  }
  other.clear();
}

void EventQueue::deliver(Observer& observer, std::string_view server, const std::atomic<Deadline>& until) noexcept {
  const auto in_time = [&] {
    const Deadline end = until;
    return end == Deadline::max() || LeaseClock::now() < end;
  };
  std::string_view names = names_;
  std::size_t delivered = 0;
  for (Item& item : events_) {
    if (!in_time()) break;
    ++delivered;
    item.event.key = names.substr(0, item.key_size);
    item.event.server = item.server_size > 0 ? names.substr(item.key_size, item.server_size) : server;
    item.event.error = item.error.get();
    (observer.*item.method)(item.event);
    names.remove_prefix(item.key_size + item.server_size);
  }
  missed_ += events_.size() - delivered;
  if (missed_ > 0 && until.load() != Deadline::min()) observer.missed({.server = server, .count = missed_});
  clear();
}

void EventQueue::clear() noexcept {
  if (events_.capacity() > max_retained) {
    std::vector<Item>().swap(events_);  // assigning {} would keep the capacity
    std::string().swap(names_);
  }
  events_.clear();
  names_.clear();
  missed_ = 0;
}

}  // namespace redlease::inline v0::detail
