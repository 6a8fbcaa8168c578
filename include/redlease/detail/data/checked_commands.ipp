#include "redlease/detail/data/checked_commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <utility>

#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/data/command_check.hpp"
#include "redlease/detail/data/expiry_watch.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {

CheckedCommands::CheckedCommands(Core& core, Use use, std::span<const GuardedLease> leases, CommandList commands)
    : core_(core), use_(use), leases_(leases), command_count_(commands.size()) {
  const Backend& backend = core.backend();
  if (const std::string_view why = backend.why_guarded_calls_unsupported(); !why.empty()) refuse(why);
  if (backend.is_in_process() && !core.store)
    refuse("memory: keeps only leases. Give the Client a fake store for the data, as ClientOptions::store");
  if (!leases.empty() && share_of(leases.front().token).kind != Share::Kind::exclusive) {
    refuse(
        "readers and the holders of a semaphore share their name, so their leases cannot keep others from writing. "
        "Acquire an exclusive lease");
  }
  check_size(commands);

  own_words_.reserve(2 * commands.size());
  ExpiryWatch watch(use.found_keys);
  for (const std::vector<std::string>& command : commands) {
    const std::size_t keys_before = keys_.size();
    add_command(command);
    watch.on_command(command, std::span(keys_).subspan(keys_before));
  }
  std::ranges::sort(keys_);
  keys_.erase(std::ranges::unique(keys_).begin(), keys_.end());
  if (use.is_update && !use.is_write) watched_count_ = keys_.size();
  if (!use.found_keys.empty()) {
    const auto others = std::ranges::partition(keys_, [&](std::string_view key) { return watch.must_exist(key); });
    watched_count_ = keys_.size() - others.size();
  }
  own_key_ = make_own_key();
  if (backend.has_slots()) check_slots();
}

void CheckedCommands::check_size(CommandList commands) {
  std::size_t size = 0;
  std::size_t word_count = commands.size();
  for (const std::vector<std::string>& command : commands) {
    word_count += command.size();
    for (const std::string& word : command) size += word.size() + element_overhead;
  }
  if (size > max_value_size) {
    refuse(fmt::format("the commands have {} bytes, counting {} more for each word, and may have at most {} MiB", size,
                       element_overhead, max_value_size >> 20));
  }
  for (const GuardedLease& lease : leases_) size += 3 * lease.key.size() + 4 * element_overhead;
  is_bulk_ = size >= min_bulk_size;
  words_.reserve(word_count);
}

void CheckedCommands::add_command(const std::vector<std::string>& command) {
  const std::size_t keys_before = keys_.size();
  const CheckedCommand checked = check_command(command, core_.backend().has_slots(), keys_);
  if (!checked.mistake.empty()) refuse(checked.mistake);
  if (!use_.is_write && checked.effect == CheckedCommand::Effect::writes) {
    refuse(
        fmt::format("the command {} may write, so it cannot be among the reads. Make it a write, or use its "
                    "read-only form if it has one, as SORT has SORT_RO",
                    in_quotes(command.front())));
  }
  for (const std::string_view key : std::span(keys_).subspan(keys_before)) {
    if (!is_helper_name(key) && !std::ranges::binary_search(leases_, key, {}, &GuardedLease::key)) continue;
    refuse(
        fmt::format("the command {} uses the key {}, which belongs to the lease. Give the lease another name than "
                    "the data, such as \"lock:stock:42\" for \"stock:42\"",
                    in_quotes(command.front()), in_quotes(key)));
  }
  // A read that fails halfway does no harm, so the server need only be asked whether its commands may write.
  const bool asks_server =
      use_.is_write ? !checked.question.empty() : checked.effect == CheckedCommand::Effect::unknown;
  if (asks_server) {
    words_.emplace_back("?");
    words_.emplace_back(own_words_.emplace_back(checked.question));
  }
  words_.emplace_back(own_words_.emplace_back(std::to_string(command.size())));
  words_.append_range(command);
}

// The key lies beside the script's first, so that it is in the same slot, and the user's key patterns allow it.
std::string CheckedCommands::make_own_key() const {
  if (leases_.empty()) return helper_name(keys_.empty() ? core_.prefix + "read" : keys_.front(), absent_suffix);
  if (!use_.is_write) return helper_name(leases_.front().key, absent_suffix);
  // The ID comes fresh from the kernel, as an owner token does. A counter would repeat in each clone of a virtual
  // machine, and one clone's write would be taken for the repeat of another's.
  constexpr std::size_t id_digits = 24;
  std::string suffix = OwnerToken::generate().str();
  suffix.erase(0, suffix.size() - id_digits);
  suffix += write_suffix;
  return helper_name(leases_.front().key, suffix);
}

// A helper key is in its lease's slot, unless the name is one that a cluster refuses to acquire.
void CheckedCommands::check_slots() const {
  if (leases_.empty() && keys_.empty()) return;
  const std::string_view first = leases_.empty() ? keys_.front() : leases_.front().key;
  const auto check = [&, slot = slot_of(first)](std::string_view key) {
    if (slot_of(key) == slot) return;
    refuse(
        fmt::format("the keys {} and {} are in different slots of the cluster, and a script can use only one. Give the "
                    "leases and the data the same hash tag, as in \"lock:{{account:42}}\" and \"log:{{account:42}}\"",
                    in_quotes(first), in_quotes(key)));
  };
  for (const GuardedLease& lease : leases_) check(lease.key);
  for (const std::string_view key : keys_) check(key);
  if (leases_.empty() && slot_of(own_key_) != slot_of(first)) {
    refuse(
        fmt::format("in a cluster, the key {} cannot be read, since its braces are empty or unmatched. Leave them "
                    "out, or write one pair with text in it",
                    in_quotes(first)));
  }
}

std::vector<std::string_view> CheckedCommands::found_keys(const GuardedReply& reply) const {
  std::vector<std::string_view> found;
  std::string_view missing = reply.text;
  std::optional<std::size_t> next_missing = number_in<std::size_t>(take_word(missing));
  for (std::size_t i = 0; i < watched_count_; ++i) {
    if (next_missing == i + 1) {
      next_missing = number_in<std::size_t>(take_word(missing));
    } else {
      found.push_back(keys_[i]);
    }
  }
  return found;
}

void CheckedCommands::refuse(std::string_view why) const {
  const std::string lease =
      leases_.empty() ? "" : " for lease " + in_quotes(name_under(core_.prefix, leases_.front().key));
  throw std::invalid_argument(fmt::format("redlease: {}{} at {}: {}", use_.call(), lease, core_.server, why));
}

}  // namespace redlease::inline v0::detail
