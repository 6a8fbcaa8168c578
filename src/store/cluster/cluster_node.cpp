#include "cluster_node.hpp"

#include <string>

#include "../../base/immortal.hpp"
#include "../redis/redis_node.hpp"
#include "cluster_nodes.hpp"

namespace redlease::inline v0::detail {

namespace {

class RedirectionCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "redlease redirection"; }
  std::string message(int) const override { return "another node has the key, or will have it soon"; }
};

}  // namespace

std::error_code RedirectionCode::code() const noexcept {
  return {static_cast<int>(kind) + 1 + static_cast<int>(node) * 8, immortal<RedirectionCategory>()};
}

std::optional<RedirectionCode> RedirectionCode::of(const std::error_code& code) noexcept {
  if (code.category() != immortal<RedirectionCategory>() || code.value() <= 0) return std::nullopt;
  return RedirectionCode{static_cast<Redirection::Kind>(code.value() % 8 - 1),
                         static_cast<std::size_t>(code.value() / 8)};
}

ClusterNode::ClusterNode(ClusterNodes& all, std::size_t number, const Endpoint& endpoint, const ClusterTerms& terms)
    : all_(all),
      number_(number),
      endpoint_(endpoint),
      store_(endpoint, terms.max_connections, terms.observer, *terms.clock, terms.max_inboxes, terms.acks,
             terms.on_disk, terms.retention),
      asking_(endpoint, terms.max_connections, terms.observer, *terms.clock, terms.max_inboxes, terms.acks,
              terms.on_disk, terms.retention) {
  store_.node().dialer().join(*this, Asking::no);
  asking_.node().dialer().join(*this, Asking::yes);
}

std::error_code ClusterNode::redirection(std::string_view error_text) {
  const auto redirection = redirection_in(error_text);
  return redirection ? all_.saw(*this, *redirection) : std::error_code();
}

std::stop_source ClusterNode::primary() {
  const MutexLock lock(mutex_);
  if (primary_.stop_requested()) primary_ = std::stop_source();  // it is needed again
  return primary_;
}

void ClusterNode::retire() noexcept {
  const auto copy = [this] {
    const MutexLock lock(mutex_);
    return primary_;
  };
  copy().request_stop();  // without the mutex, since it calls functions
  for (RedisStore* const store : {&store_, &asking_}) store->node().close_idle();
}

bool ClusterNode::retired() noexcept {
  const MutexLock lock(mutex_);
  return primary_.stop_requested();
}

}  // namespace redlease::inline v0::detail
