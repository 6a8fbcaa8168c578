#include "route.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>
#include "../../base/nap.hpp"
#include "../redis/redis_node.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis first_route_pause{5}, longest_route_pause{100};
// How many redirections are followed without a pause. Nodes that disagree may redirect a client back and forth.
constexpr int at_once = 3;

}  // namespace

Route::Route(ClusterNodes& nodes, std::string_view verb, std::string_view key, const Limits& limits,
             Deadline follow_from)
    : nodes_(nodes),
      verb_(verb),
      key_(key),
      slot_(slot_of(key)),
      limits_(limits),
      follow_from_(follow_from),
      pause_(first_route_pause) {}

Result<ClusterNode*> Route::next() {
  if (asking_ == Asking::yes) return node_;
  Result<ClusterNode*> owner = nodes_.owner(slot_, limits_);
  if (!owner.has_value()) return named(verb_, key_, owner.error());
  node_ = owner.value();
  return owner;
}

void Route::saw_doubt() noexcept { nodes_.saw_failure(*node_); }

bool Route::saw(const Error& why) {
  using Kind = Redirection::Kind;
  asking_ = Asking::no;
  moving_ = false;
  if (const auto redirection = RedirectionCode::of(why.code)) {
    moving_ = redirection->kind == Kind::ask || redirection->kind == Kind::try_again;
    const bool follow = redirection->kind == Kind::ask && follows();
    if (follow) {
      node_ = &nodes_.node(redirection->node);
      asking_ = Asking::yes;
    }
    const bool known = follow || redirection->kind == Kind::moved;
    return known && ++redirections_ <= at_once ? !limits_.stop.stop_requested() : pause();
  }
  // An attempt to connect is cancelled, without a stop by the caller, if the node is no longer a primary.
  const bool replaced = why.code == Errc::cancelled && !limits_.stop.stop_requested();
  // A host name may be gone together with its node.
  const bool failed = why.code == Errc::connect_failed || why.code == Errc::resolve_failed ||
                      why.code == Errc::connection_closed || replaced;
  if (failed || why.code == Errc::timed_out) nodes_.saw_failure(*node_);
  return failed && pause();
}

// False: there is no time left for another attempt.
bool Route::pause() {
  const Deadline next = deadline_in(std::exchange(pause_, std::min(pause_ * 2, longest_route_pause)));
  if (next >= limits_.deadline) return false;
  nap({next, limits_.stop});
  return !limits_.stop.stop_requested();
}

Error Route::told(Error error, std::uint16_t slot) {
  const auto redirection = RedirectionCode::of(error.code);
  if (!redirection) return error;
  error.code = Errc::not_ready;
  switch (redirection->kind) {
    case Redirection::Kind::moved:
      error.detail += fmt::format(". The cluster's nodes do not agree yet who has slot {}: try again", slot);
      break;
    case Redirection::Kind::ask:
    case Redirection::Kind::try_again:
      error.detail += fmt::format(
          ". Slot {} is moving to another node, and until all of it is there its leases can only be renewed and "
          "released: try again, and see whether the move was broken off (redis-cli --cluster check)",
          slot);
      break;
    case Redirection::Kind::down:
      error.detail += fmt::format(
          ". The cluster does not serve slot {}: CLUSTER INFO and CLUSTER NODES say which node is missing", slot);
  }
  return error;
}

std::optional<Error> unfit_for_cluster(std::string_view verb, std::string_view key) {
  if (fits_one_slot(key)) return std::nullopt;
  return named(verb, key,
               {Errc::unsupported,
                "a cluster cannot keep a lease of this name, since the braces in it put the lease and what belongs to "
                "it into different slots; nothing was sent. Leave the braces out, or write one pair with text in it "
                "first, as in {tenant}:job"});
}

}  // namespace redlease::inline v0::detail
