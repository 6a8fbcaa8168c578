#pragma once
// Reads a server's append-only file (AOF), which lists every write in the order of execution, and checks that the
// writes to one lease follow the safety rules.
#include <cstdint>
#include <string>
#include <vector>

namespace redlease::inline v0 {

using AofCommand = std::vector<std::string>;

/// Returns the lines for redis.conf that make a server keep a complete append-only file.
std::vector<std::string> aof_config();

/// Returns, in order, all write commands that the server in this directory has logged since it started. Throws
/// std::runtime_error if there are none.
std::vector<AofCommand> read_history(const std::string& server_dir);

struct History {
  std::size_t grants{};       ///< how often the lease was granted, by any client
  std::size_t ours{};         ///< the grants that came with a fence, and so were made by redlease
  std::size_t handed_over{};  ///< the grants that passed the lease directly from its holder to the first waiter
  std::size_t renewals{};     ///< how often the lease's expiry was changed
  std::size_t released{};     ///< the releases that came before the end of min_hold
  std::size_t removals{};     ///< how often the lease's key was deleted, by a release or on expiry
  std::size_t writes{};       ///< the writes to the protected resource
  std::vector<std::string> violations;
};

/// Checks the history of the lease `key` against these rules:
/// - The lease is not granted while another token holds it. The exception is a hand-over, in which a release or a break
///   pops the new holder from the front of the queue in the same transaction.
/// - The lease always has an expiry, and a renewal neither creates nor shortens it. A release before the end of
///   min_hold may shorten it, and after that no renewal may extend it.
/// - Each fence is higher than the last, and names the same token as the grant in its transaction.
/// - `resource` never goes back to an older fence, and never accepts one fence from two tokens. It is a hash that
///   fenced_set writes, with owner tokens as values.
///
/// It cannot check that the client which deleted the lease was its holder, because the file does not record that.
History check_history(const std::vector<AofCommand>&, const std::string& key, const std::string& resource = "");

}  // namespace redlease::inline v0
