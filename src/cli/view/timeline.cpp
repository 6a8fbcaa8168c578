#include "cli/view/timeline.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "cli/leases/holders.hpp"

namespace redlease::cli {
namespace {

// A waiter is recognised from one poll to the next by its name and its time of arrival. That time is computed from the
// server's reply and varies with the network's delay, so two times count as equal if they differ by at most this much.
constexpr Millis same_arrival{100};

std::string who_holds(const LeaseInfo::Holder& holder) {
  if (holder.holder.empty()) return "unknown holder";
  return holder.label.empty() ? holder.holder : holder.holder + " " + holder.label;
}

// When a holder has disappeared, the start of the next grant helps to estimate when the old holder left. This returns
// how long ago that next grant was made, if it is known. `last_fence` is the key's fence at the previous poll.
std::optional<Millis> successor_age(const LeaseInfo& now, FencingToken last_fence) {
  if (!is_shared(now)) return first_holder(now).held_for;
  const auto next =
      std::ranges::find_if(now.holders, [&](const LeaseInfo::Holder& holder) { return holder.fence > last_fence; });
  return next != now.holders.end() ? next->held_for : std::nullopt;
}

// Spreads the spans of one process over tracks. The spans must come in the order of their starts.
class TrackChooser {
 public:
  // Returns the first track that is free when the span begins, or else `new_track`.
  std::size_t place(const Span& span, std::size_t new_track) {
    while (!busy_until_.empty() && busy_until_.begin()->first <= span.from)
      free_.insert(busy_until_.extract(busy_until_.begin()).mapped());
    const std::size_t track = free_.empty() ? new_track : free_.extract(free_.begin()).value();
    busy_until_.emplace(span.to, track);
    return track;
  }

 private:
  std::multimap<Millis, std::size_t> busy_until_;
  std::set<std::size_t> free_;
};

}  // namespace

// Ends the spans of the holders that were present at the previous poll and are missing from this one.
void TimelineBuilder::end_holds(Seen& seen, Millis at, Millis margin, const LeaseInfo& now) {
  std::map<FencingToken, Hold> ended = std::exchange(seen.holds, {});
  for (const LeaseInfo::Holder& holder : holders_of(now)) seen.holds.insert(ended.extract(own_fence(holder)));
  const std::optional<Millis> age = successor_age(now, seen.fence);
  for (auto& [fence, hold] : ended) {
    Span& span = hold.span;
    span.to = age ? std::clamp(at - *age, *seen.last, at) : *seen.last;
    const bool may_overlap = is_shared(span.share) && is_shared(now);
    const Millis latest_end = age && !may_overlap ? span.to : at;
    // The lease counts as expired if its remaining time can have run out. The timing errors of both polls are allowed
    // for, so that a slow reply does not make an expiry look like a release.
    if (hold.remaining && *seen.last - seen.margin + *hold.remaining <= latest_end + margin) {
      span.to = std::min(*seen.last + *hold.remaining, latest_end + margin);
      span.expired = true;
    }
    span.to = std::max(span.to, span.from);
    seen.free_from = std::max(seen.free_from, may_overlap ? *seen.last : span.to);
    seen.ended_spans.emplace_back(std::move(hold.who), span);
  }
}

// Begins a span for each new holder, and records for every holder how long its lease has left.
void TimelineBuilder::add_holds(Seen& seen, Millis at, const LeaseInfo& now) {
  for (const LeaseInfo::Holder& holder : holders_of(now)) {
    const Millis granted = at - holder.held_for.value_or(Millis(0));
    Span span{.held = true, .fence = own_fence(holder), .share = holder.share, .slot = holder.slot};
    span.from = std::max(granted, seen.free_from);
    span.began_before = granted < Millis(0) || (!seen.last && !holder.held_for);
    Hold& hold = seen.holds.try_emplace(span.fence, Hold{who_holds(holder), span}).first->second;
    hold.remaining = holder.remaining;
  }
}

// Begins a span for each new waiter, and ends the spans of those that have left the queue. If a waiter has become a
// holder, its wait ends where its hold begins.
void TimelineBuilder::update_waits(Seen& seen, Millis at, const LeaseInfo& now) {
  std::vector<Wait> left;
  for (const LeaseInfo::Waiter& waiter : now.waiting) {
    const std::string who = waiter.label.empty() ? waiter.holder : waiter.holder + " " + waiter.label;
    const Millis arrival = at - waiter.waited;
    const auto before = std::ranges::find_if(seen.waits, [&](const Wait& wait) {
      return wait.who == who && std::chrono::abs(wait.arrival - arrival) <= same_arrival;
    });
    if (before != seen.waits.end()) {
      left.push_back(std::move(*before));
      seen.waits.erase(before);
    } else {
      Wait wait{who, arrival, {.held = false, .from = std::max(arrival, Millis(0))}};
      wait.span.began_before = arrival < Millis(0);
      wait.span.share = waiter.share;
      left.push_back(std::move(wait));
    }
  }
  for (Wait& wait : seen.waits) {
    const auto served = std::ranges::find_if(seen.holds, [&](const auto& entry) {
      const Hold& hold = entry.second;
      return hold.who == wait.who && hold.span.from >= wait.span.from;
    });
    wait.span.to = std::max(wait.span.from, served != seen.holds.end() ? served->second.span.from : *seen.last);
    seen.ended_spans.emplace_back(std::move(wait.who), wait.span);
  }
  seen.waits = std::move(left);
}

void TimelineBuilder::see(const std::string& key, Millis at, const std::optional<LeaseInfo>& look, Millis margin) {
  Seen& seen = keys_[key];
  if (!look) {
    if (!seen.is_silent) seen.silent.emplace_back(seen.last.value_or(Millis(0)), at);
    seen.is_silent = true;
    seen.silent.back().second = at;
    return;
  }
  if (seen.is_silent) seen.silent.back().second = at;
  seen.is_silent = false;
  const LeaseInfo& now = *look;
  end_holds(seen, at, margin, now);
  add_holds(seen, at, now);
  if (seen.last && now.fence != seen.fence && !seen.holds.contains(now.fence)) seen.unseen.push_back(at);
  update_waits(seen, at, now);
  seen.last = at;
  seen.margin = margin;
  seen.fence = now.fence;
}

KeyTimeline TimelineBuilder::timeline_of(const std::string& key, Seen seen, Millis length) {
  const auto goes_on = [&](Span span) {
    span.to = seen.is_silent ? seen.last.value_or(Millis(0)) : length;
    span.to = std::max(span.to, span.from);
    span.goes_on = true;
    return span;
  };
  for (const auto& [fence, hold] : seen.holds) seen.ended_spans.emplace_back(hold.who, goes_on(hold.span));
  for (const Wait& wait : seen.waits) seen.ended_spans.emplace_back(wait.who, goes_on(wait.span));
  if (seen.is_silent) seen.silent.back().second = length;

  std::ranges::stable_sort(seen.ended_spans, {}, [](const auto& one) {
    return std::tuple(one.second.from, one.second.to, one.first, one.second.held);
  });
  KeyTimeline out{key, {}, std::move(seen.unseen), std::move(seen.silent)};
  std::map<std::string, TrackChooser> tracks_of;
  for (const auto& one : seen.ended_spans) {
    const std::string& who = one.first;
    Span span = one.second;
    // The estimated time of an expiry can lie slightly after the end of the trace.
    span.to = std::min(span.to, length);
    span.from = std::min(span.from, span.to);
    const std::size_t track = tracks_of[who].place(span, out.tracks.size());
    if (track == out.tracks.size()) out.tracks.push_back({who, {}});
    out.tracks[track].spans.push_back(span);
  }
  return out;
}

Timeline TimelineBuilder::finish(Millis length) const {
  Timeline out{length, {}};
  for (const auto& [key, seen] : keys_) out.keys.push_back(timeline_of(key, seen, length));
  return out;
}

}  // namespace redlease::cli
