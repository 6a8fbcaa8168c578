#include "data_check.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "history.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease::sim {
namespace {

using WriteState = DataCheck::Write::State;

constexpr std::string_view log_prefix = "log:{";

[[noreturn]] void report_write(const DataCheck::Write& write, std::string_view what) {
  report_violation("write", write.name, fmt::format("of {}: write {} {}", write.actor, write.entry, what));
}

// An entry is the index of its write in parentheses.
std::string_view last_entry(std::string_view log) { return log.substr(log.rfind('(')); }
std::size_t last_index(std::string_view log) { return std::stoul(std::string(last_entry(log).substr(1))); }

WriteState state_after(const Result<Replies>& result) {
  if (result.has_value()) return WriteState::done;
  const Error& error = result.error();
  // The error of a failed command does not tell a program whether the replicas have confirmed the commands before it.
  if (error.code == Errc::unconfirmed || error.code == Errc::command_failed) return WriteState::unconfirmed;
  return error.code == Errc::unknown_outcome ? WriteState::unknown : WriteState::not_done;
}

// A write's deadline is at most 10 minutes away, and its record lasts for another minute.
void check_record_expiry(const Node& node, const std::string& key, const Entry& record) {
  const Duration left = Millis(record.expires_at) - node.host().wall_time();
  if (record.expires_at == 0 || left > 11min) report_violation("write", key, "does not expire in time");
}

}  // namespace

std::string DataCheck::log_key(std::string_view name) { return fmt::format("{}{}}}", log_prefix, name); }

DataCheck::Basis DataCheck::on_read(const Call& call, Duration begin, const CommandReply& reply) const {
  Basis basis{reply.text_or("")};
  call.record(fmt::format("has read a log that ends with {}", basis.log.empty() ? "nothing" : last_entry(basis.log)));
  if (const Write* const confirmed = last_confirmed(call.key, begin)) check_is_kept(*confirmed, basis.log);
  return basis;
}

// No lease shows that the server is still the primary, so even with `acks` a former one may answer.
void DataCheck::on_read_without_lease(const Call& call, const CommandReply& reply) const {
  call.record("is read without a lease");
  const Write* const confirmed = last_confirmed(call.key, call.begin);
  if (confirmed != nullptr && !may_be_rolled_back(*confirmed)) check_is_kept(*confirmed, reply.text_or(""));
}

const DataCheck::Write* DataCheck::last_confirmed(const std::string& name, Duration before) const {
  for (const Write& write : writes_ | std::views::reverse) {
    if (write.state == WriteState::done && write.end < before && write.name == name) return &write;
  }
  return nullptr;
}

DataCheck::Write& DataCheck::begin_write(const Call& call, bool is_fenced, Basis basis) {
  const std::string entry = fmt::format("({})", writes_.size());
  call.record("begins write " + entry);
  return writes_.emplace_back(call.actor, call.key, entry, call.begin, is_fenced, std::move(basis));
}

void DataCheck::end_write(Write& write, const Result<Replies>& result) const {
  record_event(write.actor, fmt::format("{} write {}: {}", write.name, write.entry,
                                        result.has_value() ? "done" : result.error().detail));
  write.end = now();
  write.state = state_after(result);
  if (write.state == WriteState::unknown) {
    ++summary().unknown_writes;
  } else if (write.state == WriteState::not_done) {
    if (!write.replies.empty() && !may_be_rolled_back(write)) report_write(write, "has run, but counts as not done");
  } else if (write.replies.empty()) {
    report_write(write, "counts as done, but has not run");
  }
  if (!result.has_value()) return;
  if (!std::ranges::contains(write.replies, result.value().at(0).integer()))
    report_write(write, "has a reply that no server has given");
  check_is_replicated(write);
}

// A write that lacks its acks is lost only if a failover follows at once, so we look at the replicas directly.
void DataCheck::check_is_replicated(const Write& write) const {
  if (scenario_.acks == 0 || checker_.availability.applies_since(write.begin)) return;
  const auto has_write = [&](Node* replica) {
    const Entry* const log = replica->redis().find(log_key(write.name));
    return log != nullptr && log->text.contains(write.entry);
  };
  const auto copies = std::ranges::count_if(servers_.replicas(servers_.shard_of(write.name)), has_write);
  if (std::cmp_less(copies, scenario_.acks)) report_write(write, "counts as done before its replicas have it");
}

void DataCheck::expect_deletion(const Write& write) const {
  after(100ms + scenario_.min_timeout, [this, &write] {
    if (write.record.empty() || checker_.availability.applies_since(write.requested)) return;
    if (servers_.primary(servers_.shard_of(write.name)).redis().find(write.record) != nullptr)
      report_violation("leftover", write.name,
                       fmt::format("of {}: write {} has left its record", write.actor, write.entry));
  });
}

// A late copy of a write whose record is gone would run again. But it does so only if the lease is still held, which is
// rare, so we check directly that no copy follows the deletion.
void DataCheck::on_command(std::span<const std::string_view> words) {
  auto records = words | std::views::filter([](std::string_view word) { return word.ends_with(detail::write_suffix); });
  if (words.front() == "DEL") {
    for (const std::string_view record : records) deleted_records_.emplace(record);
    return;
  }
  const auto append = std::ranges::find(words, "APPEND");
  if (append == words.end()) return;
  Write& write = writes_.at(last_index(append[2]));
  write.record = records.front();
  if (deleted_records_.contains(write.record)) report_write(write, "arrives after its record was deleted");
}

void DataCheck::on_changes(Node& node, const Changes& changes) {
  if (node.redis().running_command().empty()) return;  // replication or a migration only copies what has run
  for (const auto& [key, entry] : changes.keys) {
    if (!entry) continue;
    if (key.starts_with(log_prefix)) on_run(node, entry->text);
    if (key.ends_with(detail::write_suffix)) check_record_expiry(node, key, *entry);
  }
}

void DataCheck::on_run(const Node& node, std::string_view log) {
  Write& write = writes_.at(last_index(log));
  record_event(node.host().ip, fmt::format("{} write {} runs", write.name, write.entry));
  const std::string_view before = log.substr(0, log.size() - write.entry.size());

  // A server that loses a write loses its record too, so a repeat may run, but is then the only run in the log. Only an
  // aborted migration can take the record away and leave the log.
  const bool is_excused = may_be_rolled_back(write);
  if (before.contains(write.entry) && !(is_excused && servers_.has_migrated(write.name)))
    report_write(write, "is in the log twice");
  if (write.state == WriteState::not_done && !is_excused) report_write(write, "runs after it has counted as not done");
  // A former primary runs what was sent to it before the failover, but discards that when it becomes a replica. So
  // the run is not recorded. If a client takes it for a success, end_write() reports that the write has not run.
  if (!is_excused && &node != &servers_.primary(servers_.shard_with(node))) return;
  if (!write.replies.empty() && !is_excused) report_write(write, "runs twice");
  check_basis(write, before);
  write.replies.push_back(std::ssize(log));
}

// CounterUpdate explains the exceptions.
void DataCheck::check_basis(const Write& write, std::string_view log_before) const {
  if (log_before == write.basis.log) return;
  if (!write.is_fenced && checker_.availability.applies_since(write.requested)) return;
  if (!checker_.rollback.applies_since(write.name, write.requested))
    report_write(write, "is based on a stale read, so an update is lost");

  // The server may have lost writes since the read, or brought older ones back. But it must have accepted no new one.
  if (log_before.empty() || write.basis.log.contains(last_entry(log_before))) return;
  const Write& previous = writes_.at(last_index(log_before));
  if (&previous != &write && previous.begin > write.basis.read_at)
    report_write(write, fmt::format("follows the later write {}, so an update is lost", previous.entry));
}

// With `acks`, a confirmed write survives each fault that a lease survives.
void DataCheck::check_is_kept(const Write& write, std::string_view log) const {
  if (log.contains(write.entry)) return;
  const bool is_protected = scenario_.acks > 0 && !checker_.exclusion.applies_since(write.name, write.begin);
  if (is_protected || !may_be_rolled_back(write)) report_write(write, "was confirmed, but is missing from the log");
}

void DataCheck::check_final_logs() const {
  for (const Write& write : writes_) {
    if (write.state != WriteState::done) continue;
    const Entry* const log = servers_.primary(servers_.shard_of(write.name)).redis().find(log_key(write.name));
    check_is_kept(write, log == nullptr ? std::string_view() : log->text);
  }
}

bool DataCheck::may_be_rolled_back(const Write& write) const {
  return checker_.rollback.applies_since(write.name, write.begin);
}

}  // namespace redlease::sim
