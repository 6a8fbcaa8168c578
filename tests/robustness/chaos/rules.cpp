// Checks the counters that the clients of one lease have collected against the rules that a chaos run must keep.
#include <string>
#include <vector>

#include "arena.hpp"

namespace redlease::inline v0 {

std::int64_t Arena::sections() {
  std::int64_t sum = 0;
  for (int id = 0; id < ContestState::max_contenders; ++id) sum += state.done(id);
  return sum;
}

std::vector<std::string> Arena::violations(const Guarantees& promised, Millis age) {
  std::vector<std::string> found;
  const auto at_most = [&](std::int64_t maximum, std::int64_t count, const char* what) {
    if (count > maximum) found.push_back(std::string(what) + ": " + std::to_string(count));
  };
  at_most(0, (*this)[stale_fences], "grants whose fence was not higher than one before");
  at_most(0, (*this)[stale_writes], "late writes that the resource server took");
  at_most(0, (*this)[lost_updates], "updates of the counter that were lost despite their guarded writes");
  at_most(0, (*this)[unsupported_errors], "acquires that ended because something is not supported");
  if (promised.no_revival) {
    at_most(0, (*this)[revived], "leases that were renewed although a newer one had been granted");
  }
  if (promised.exclusion) {
    at_most(0, state.count(ContestState::overlaps), "two holders at once");
    at_most(0, state.count(ContestState::lost_early), "leases that were gone before their deadlines");
    at_most(0, state.count(ContestState::refused_in_time), "writes of the holder that the resource server refused");
  }
  // A few late calls are tolerated, because a busy machine causes some. A bug in the library would cause many.
  at_most(2 + sections() / 1'000, (*this)[late], "calls or signals of losses that were late");
  at_most(4'096, (*this)[growth], "KiB by which a client grew");
  at_most(16, (*this)[more_files], "more files that a client has open");
  at_most(16, (*this)[more_threads], "more threads in a client");
  for (std::size_t id = 0; id < roles.size() && age > time_for_all; ++id) {
    // A client that does not wait may never get the lease, because each release hands it to a waiter.
    const bool waits = roles[id] != Role::tries && roles[id] != Role::plain;
    if (waits && state.done(static_cast<int>(id)) == 0) {
      found.push_back("client " + std::to_string(id) + " never held the lease");
    }
  }
  return found;
}

}  // namespace redlease::inline v0
