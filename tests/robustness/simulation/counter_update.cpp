#include "counter_update.hpp"

#include <thread>

#include "history.hpp"

namespace redlease::sim {
namespace {

// Returns whether the simulated application can use this node. Its commands go straight to a node and do not follow
// redirections, so it sends none while a slot migrates.
bool serves_application(World& world, const Node& node) { return node.is_serving() && !world.servers.is_migrating(); }

Node& primary_of(World& world, std::string_view name) { return world.servers.primary(world.servers.shard_of(name)); }

std::int64_t count_at(Node& node, const std::string& counter) {
  const Entry* const entry = node.redis().find(counter);
  return entry == nullptr ? 0 : std::stoll(entry->text);
}

// Returns the word with which the script's reply begins, or nothing for an error.
std::string outcome_in(std::string_view reply) {
  detail::ReplyReader reader;
  reader.feed(reply);
  const bool has_word = reader.next() == detail::ReplyReader::State::ready && reply.starts_with('*');
  return has_word ? reader.reply().items.at(0).text : "";
}

}  // namespace

bool CounterUpdate::read() {
  World& world = worker_.world;
  if (world.scenario.is(Topology::quorum) || one_in(3)) return false;
  Node& node = primary_of(world, call_.key);
  if (!serves_application(world, node)) return false;
  const std::string counter = fmt::format("count:{{{}}}", call_.key);
  write_ = Write{call_.actor, call_.key, counter, call_.begin, options_.fenced, &node, count_at(node, counter)};
  return true;
}

void CounterUpdate::finish(bool held) const {
  if (!write_) return;
  World& world = worker_.world;
  if (one_in(8)) {
    std::thread([&world, write = *write_] {
      sleep_for(between(10us, 1s));
      write.deliver(world);
    }).detach();
    return;
  }
  const Outcome outcome = write_->deliver(world);
  if (outcome == Outcome::refused && held) worker_.expect_fault(call_, options_, "the counter's write");
}

CounterUpdate::Outcome CounterUpdate::Write::deliver(World& world) const {
  // Like a real application, keep using the node that served the read for as long as that node considers itself a
  // primary.
  Node& node = read_from->primary() == nullptr && world.servers.shard_with(*read_from) == world.servers.shard_of(name)
                   ? *read_from
                   : primary_of(world, name);
  if (!serves_application(world, node)) return Outcome::not_delivered;

  const std::int64_t before = count_at(node, counter);
  const std::string reply = node.redis().command(words);
  const std::string outcome = outcome_in(reply);
  const bool is_refused = outcome == "gone" || outcome == "taken";
  record_event(actor, fmt::format("{} sets its counter from {} to {} at {}: {}", name, before, read + 1, node.host().ip,
                                  is_refused ? "refused" : "accepted"));
  if (is_refused) return Outcome::refused;
  if (outcome != "done") report_violation("stale_write", name, "has the reply " + reply);

  // If the counter is lower than the value that we read, the server has lost writes, which no lease can prevent. If
  // it is higher, we have overwritten another holder's update. That is excused in two cases (docs/guarantees.md).
  // If the update is older than our read, then we have read at a primary that had lost it, and a later failover has
  // brought it back. And if the lease has no fence, a delayed acquire can restore the old token unnoticed after a
  // fault.
  const bool was_lost_by_server = world.counter_set_at[{counter, before}] < read_at;
  const bool may_be_restored = !is_fenced && world.checker.availability.applies_since(requested);
  if (before > read && !was_lost_by_server && !may_be_restored)
    report_violation("stale_write", name,
                     fmt::format("lost an update: {} read {}, and overwrote {}", actor, read, before));
  world.counter_set_at[{counter, read + 1}] = now();
  return Outcome::accepted;
}

}  // namespace redlease::sim
