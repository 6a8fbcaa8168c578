#pragma once
// GuardedScript checks an application's commands, and lays them out as src/lua/if_held.lua expects them. if_held() and
// the Client's own calls all use it. It may be used by one thread at a time.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/data/held_leases.hpp"

namespace redlease::inline v0::detail {

using CommandList = std::span<const std::vector<std::string>>;

// Who sends a script, and what for.
enum class Use : std::uint8_t { if_held, write, read };

// Returns the name of the public function that makes such a script.
constexpr std::string_view name_of(Use use) noexcept {
  if (use == Use::if_held) return "if_held";
  return use == Use::write ? "write" : "read";
}

class GuardedScript {
 public:
  // The script refers to the commands and to the leases' keys, which must be sorted. `call` names the public function
  // in messages. Throws std::invalid_argument if the commands cannot be run at the Client's server, and
  // std::system_error if the kernel gives no randomness. Call set_lease() for each key next.
  GuardedScript(Core&, std::string_view call, Use, std::vector<std::string_view> lease_keys, CommandList);
  // Makes a script that refers to these leases. Also throws std::invalid_argument if they are not exclusive.
  GuardedScript(std::string_view call, Use, const HeldLeases&, CommandList);
  GuardedScript(const GuardedScript&) = delete;
  GuardedScript& operator=(const GuardedScript&) = delete;

  // With a fence of 0, the script compares only the token.
  void set_lease(std::size_t index, std::string_view token, FencingToken);
  // A write needs this. The deadline is a Unix time on the server's clock.
  void set_deadline(Millis);
  // Lets the script return replies that only the connection for large values can take.
  void use_bulk_connection();

  std::span<const std::string_view> keys() const noexcept { return keys_; }
  std::span<const std::string_view> arguments() const noexcept { return arguments_; }
  std::size_t arguments_before_commands() const noexcept { return header_size + 2 * checked_leases_; }
  bool is_bulk() const noexcept { return is_bulk_; }
  GuardedRequest request(GuardedRequest::Kind kind) const noexcept {
    return {kind, keys_, arguments_, command_count_, is_bulk_};
  }

 private:
  static constexpr std::size_t header_size = 3;

  void check_limits(CommandList);
  void add_command(const std::vector<std::string>&);
  void add_record_key();
  void check_slots() const;
  std::string_view own(std::string);
  [[noreturn]] void refuse(std::string_view why) const;

  Core& core_;
  const std::string_view call_;
  const Use use_;
  const std::vector<std::string_view> lease_keys_;
  // No server knows the leases of `memory:`, so the script is given none of them to check.
  const std::size_t checked_leases_;
  const std::size_t command_count_;
  std::vector<std::string_view> keys_, arguments_;
  std::vector<std::string> owned_;  // the words that this object has made. It never grows, so they never move
  std::string deadline_;
  bool is_bulk_{false};
};

}  // namespace redlease::inline v0::detail
