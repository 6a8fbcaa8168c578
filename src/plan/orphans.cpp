#include "orphans.hpp"

#include <algorithm>
#include <utility>

namespace redlease::inline v0::detail {

std::optional<Orphan> Orphans::add(Orphan orphan, Deadline first) {
  std::optional<Orphan> oldest;
  if (all_.size() >= max_entries) {
    oldest = std::move(all_.front().orphan);
    all_.pop_front();
  }
  next_over_ = std::min(next_over_, orphan.over);
  next_ = std::min(next_, first);
  all_.push_back({std::move(orphan), ++last_ticket_, first, {min_backoff, max_backoff}});
  return oldest;
}

void Orphans::forget(std::string_view token) noexcept {
  if (std::erase_if(all_, [&](const Entry& entry) { return entry.orphan.token == token; }) > 0) plan();
}

void Orphans::hurry(Deadline now) noexcept {
  for (Entry& entry : all_) {
    entry.next = std::min(entry.next, now);
    entry.orphan.refused_after = Deadline::min();
  }
  plan();
}

void Orphans::on_sent(Entry& entry, Deadline now) noexcept {
  if (++entry.tries > 1) entry.backoff.next();
  if (entry.first_refused == 0 && now >= entry.orphan.refused_after) entry.first_refused = entry.tries;
  entry.next = deadline_after(now, entry.orphan.op_timeout + entry.backoff.peek());
}

std::optional<Orphan> Orphans::on_gone(std::uint64_t ticket, std::uint32_t number, bool released, Deadline now) {
  Entry* entry = find(ticket);
  if (entry == nullptr) return std::nullopt;
  const Deadline refused_after = entry->orphan.refused_after;
  const bool spent = entry->first_refused != 0 && number >= entry->first_refused;
  if (spent || (released && refused_after == Deadline::max())) return remove(*entry);
  // Not final: the withdrawal may have overtaken the request, or undone only one of several.
  const Deadline again = deadline_after(now, entry->backoff.peek());
  entry->next = refused_after == Deadline::max() ? again : std::max(again, refused_after);
  plan();
  return std::nullopt;
}

void Orphans::on_failed(std::uint64_t ticket, Deadline now) noexcept {
  Entry* entry = find(ticket);
  if (entry == nullptr) return;
  entry->next = deadline_after(now, entry->backoff.peek());
  plan();
}

std::vector<Orphan> Orphans::over(Deadline now) {
  std::vector<Orphan> over;
  if (now < next_over_) return over;
  for (std::size_t i = all_.size(); i-- > 0;) {
    if (all_[i].orphan.over <= now) over.push_back(remove(all_[i]));
  }
  plan();  // also if none was over: next_over_ may have been too early
  return over;
}

Orphans::Entry* Orphans::find(std::uint64_t ticket) noexcept {
  const auto found = std::ranges::lower_bound(all_, ticket, {}, &Entry::ticket);
  return found == all_.end() || found->ticket != ticket ? nullptr : &*found;
}

Orphan Orphans::remove(Entry& entry) {
  Orphan orphan = std::move(entry.orphan);
  all_.erase(std::ranges::lower_bound(all_, entry.ticket, {}, &Entry::ticket));
  plan();
  return orphan;
}

void Orphans::plan() noexcept {
  next_ = next_over_ = Deadline::max();
  for (const Entry& entry : all_) {
    next_ = std::min(next_, entry.next);
    next_over_ = std::min(next_over_, entry.orphan.over);
  }
}

}  // namespace redlease::inline v0::detail
