#pragma once
// CheckedCommands checks the commands of one read or write, and lists their keys and words as a GuardedRequest has
// them. It may be used by one thread at a time.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/lease/core.hpp"

namespace redlease::inline v0::detail {

using CommandList = std::span<const std::vector<std::string>>;

// Which public function runs the commands, and what for.
struct Use {
  bool is_write{false};
  bool is_update{false};
  // For the write of an update, the keys that existed at its read, in sorted order.
  std::span<const std::string_view> found_keys{};

  // The name of that function, for messages.
  std::string_view call() const noexcept {
    if (is_update) return "update";
    return is_write ? "write" : "read";
  }
};

class CheckedCommands {
 public:
  // The object refers to the commands and the leases, which must be sorted by key. Only a read may have no leases.
  // Throws std::invalid_argument if the commands cannot be run under these leases at the Client's server, and
  // std::system_error if the kernel gives no randomness.
  CheckedCommands(Core&, Use, std::span<const GuardedLease>, CommandList);
  CheckedCommands(const CheckedCommands&) = delete;
  CheckedCommands& operator=(const CheckedCommands&) = delete;

  // Lets the script return replies that only the connection for large values can take.
  void use_bulk_connection() noexcept { is_bulk_ = true; }
  bool is_bulk() const noexcept { return is_bulk_; }
  GuardedRequest request() const noexcept {
    return {leases_, keys_, words_, command_count_, watched_count_, own_key_, is_bulk_};
  }
  // For the read of an update, returns the keys that exist according to its reply. They are sorted, and are views of
  // the commands' words.
  std::vector<std::string_view> found_keys(const GuardedReply&) const;

 private:
  void check_size(CommandList);
  void add_command(const std::vector<std::string>&);
  std::string make_own_key() const;
  void check_slots() const;
  [[noreturn]] void refuse(std::string_view why) const;

  Core& core_;
  const Use use_;
  const std::span<const GuardedLease> leases_;
  const std::size_t command_count_;
  std::vector<std::string_view> keys_, words_;
  std::vector<std::string> own_words_;  // those in front of each command. It never grows, so the words never move
  std::size_t watched_count_{0};
  std::string own_key_;
  bool is_bulk_{false};
};

}  // namespace redlease::inline v0::detail
