#include "redlease/detail/data/guarded_script.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/data/command_check.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {
namespace {

std::vector<std::string_view> keys_of(const HeldLeases& leases) {
  std::vector<std::string_view> keys;
  keys.reserve(leases.names().size());
  for (const HeldLeases::Name& name : leases.names()) keys.emplace_back(name.context.full_key());
  return keys;
}

}  // namespace

GuardedScript::GuardedScript(Core& core, std::string_view call, Use use, std::vector<std::string_view> lease_keys,
                             CommandList commands)
    : core_(core),
      call_(call),
      use_(use),
      lease_keys_(std::move(lease_keys)),
      checked_leases_(core.backend().is_in_process() ? 0 : lease_keys_.size()),
      command_count_(commands.size()) {
  if (const std::string_view why = core.backend().why_if_held_unsupported(); !why.empty()) refuse(why);
  if (use != Use::if_held) check_limits(commands);

  // Each lease needs its meta key and its fence, and each command its number of words.
  owned_.reserve(2 * checked_leases_ + commands.size() + 4);
  keys_.reserve(2 * checked_leases_ + commands.size() + 1);
  std::size_t words = 0;
  for (const std::vector<std::string>& command : commands) words += 1 + command.size();
  arguments_.reserve(arguments_before_commands() + words);

  arguments_.resize(arguments_before_commands());
  arguments_[0] = "read";
  arguments_[1] = use == Use::if_held ? "any" : own(std::to_string(is_bulk_ ? max_value_size : min_bulk_size));
  arguments_[2] = own(std::to_string(checked_leases_));
  for (const std::string_view key : std::span(lease_keys_).first(checked_leases_)) {
    keys_.push_back(key);
    keys_.push_back(own(helper_name(key, meta_suffix)));
  }
  for (const std::vector<std::string>& command : commands) add_command(command);
  add_record_key();
  if (core.backend().has_slots()) check_slots();
}

GuardedScript::GuardedScript(std::string_view call, Use use, const HeldLeases& leases, CommandList commands)
    : GuardedScript(leases.core(), call, use, keys_of(leases), commands) {
  const std::span<const HeldLeases::Name> names = leases.names();
  if (share_of(names.front().token.str()).kind != Share::Kind::exclusive) {
    refuse(
        "readers and the holders of a semaphore share their name, so their leases cannot keep others from writing. "
        "Acquire an exclusive lease");
  }
  for (std::size_t i = 0; i < checked_leases_; ++i) set_lease(i, names[i].token.str(), names[i].fence);
}

// An application that sends the script itself has its own connection, and no need of a fake store.
void GuardedScript::check_limits(CommandList commands) {
  if (checked_leases_ == 0 && !core_.store)
    refuse("memory: keeps only leases. Give the Client a fake store for the data, as ClientOptions::store");
  std::size_t size = 0;
  for (const std::vector<std::string>& command : commands) {
    for (const std::string& word : command) size += word.size() + element_overhead;
  }
  if (size > max_value_size) {
    refuse(fmt::format("the commands have {} bytes, counting {} more for each word, and may have at most {} MiB", size,
                       element_overhead, max_value_size >> 20));
  }
  for (const std::string_view key : lease_keys_) size += 3 * key.size() + 4 * element_overhead;
  is_bulk_ = size >= min_bulk_size;
}

void GuardedScript::add_command(const std::vector<std::string>& command) {
  const std::size_t keys_before = keys_.size();
  const CheckedCommand checked = check_command(command, core_.backend().has_slots(), keys_);
  if (!checked.mistake.empty()) refuse(checked.mistake);
  if (use_ == Use::read && checked.effect == CheckedCommand::Effect::writes) {
    refuse(
        fmt::format("the command {} may write, so it cannot be among the reads. Make it a write, or use its "
                    "read-only form if it has one, as SORT has SORT_RO",
                    in_quotes(command.front())));
  }
  for (const std::string_view key : std::span(keys_).subspan(keys_before)) {
    if (!is_helper_name(key) && !std::ranges::binary_search(lease_keys_, key)) continue;
    refuse(
        fmt::format("the command {} uses the key {}, which belongs to the lease. Give the lease another name than "
                    "the data, such as \"lock:stock:42\" for \"stock:42\"",
                    in_quotes(command.front()), in_quotes(key)));
  }
  // A read that fails halfway does no harm, so the server need only be asked whether its commands may write.
  const bool asks_server =
      use_ == Use::read ? checked.effect == CheckedCommand::Effect::unknown : !checked.question.empty();
  arguments_.push_back(
      own(asks_server ? fmt::format("{} {}", command.size(), checked.question) : std::to_string(command.size())));
  arguments_.append_range(command);
}

// The record lies beside the script's first key. With `memory:`, that is one of the commands' keys.
void GuardedScript::add_record_key() {
  const std::string_view beside = keys_.empty() ? lease_keys_.front() : keys_.front();
  if (use_ == Use::read) {
    keys_.push_back(own(helper_name(beside, absent_suffix)));
    return;
  }
  // The ID comes fresh from the kernel, as an owner token does. A counter would repeat in each clone of a virtual
  // machine, and one clone's write would be taken for the repeat of another's.
  constexpr std::size_t id_digits = 24;
  std::string suffix = OwnerToken::generate().str();
  suffix.erase(0, suffix.size() - id_digits);
  suffix += write_suffix;
  keys_.push_back(own(helper_name(beside, suffix)));
}

// A helper key is in its lease's slot, unless the name is one that a cluster refuses to acquire.
void GuardedScript::check_slots() const {
  const std::uint16_t slot = slot_of(keys_.front());
  const auto other = std::ranges::find_if(
      keys_, [slot](std::string_view key) { return !is_helper_name(key) && slot_of(key) != slot; });
  if (other == keys_.end()) return;
  refuse(
      fmt::format("the keys {} and {} are in different slots of the cluster, and a script can use only one. Give the "
                  "leases and the data the same hash tag, as in \"lock:{{account:42}}\" and \"log:{{account:42}}\"",
                  in_quotes(keys_.front()), in_quotes(*other)));
}

void GuardedScript::set_lease(std::size_t index, std::string_view token, FencingToken fence) {
  arguments_[header_size + 2 * index] = token;
  arguments_[header_size + 2 * index + 1] = fence == FencingToken{0} ? "none" : own(std::to_string(to_integer(fence)));
}

void GuardedScript::set_deadline(Millis deadline) {
  deadline_ = std::to_string(deadline.count());
  arguments_[0] = deadline_;
}

void GuardedScript::use_bulk_connection() {
  is_bulk_ = true;
  arguments_[1] = own(std::to_string(max_value_size));
}

std::string_view GuardedScript::own(std::string word) {
  REDLEASE_ASSERT(owned_.size() < owned_.capacity());
  return owned_.emplace_back(std::move(word));
}

void GuardedScript::refuse(std::string_view why) const {
  throw std::invalid_argument(fmt::format("redlease: {} for lease {} at {}: {}", call_,
                                          in_quotes(name_under(core_.prefix, lease_keys_.front())), core_.server, why));
}

}  // namespace redlease::inline v0::detail
