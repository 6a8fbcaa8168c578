#pragma once
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "checker.hpp"
#include "redlease/commands.hpp"

namespace redlease::sim {

/// Compares what Client::read, write and update report with what the servers have done.
///
/// The data of a lease is a log, to which each write appends its own number. So one value shows which writes have run,
/// how often and in which order, even after a failover or a migration has brought it to another server.
class DataCheck {
 public:
  /// What a holder has read, and bases its next write on.
  struct Basis {
    std::string log;
    Duration read_at{now()};
  };

  struct Write {
    enum class State : std::uint8_t { pending, done, unconfirmed, not_done, unknown };

    std::string actor, name;
    std::string entry;   ///< what it appends to the log
    Duration requested;  ///< when the call for the lease began
    bool is_fenced;
    Basis basis;
    Duration begin{now()}, end{Duration::max()};
    State state{State::pending};
    std::vector<std::int64_t> replies{};  ///< what APPEND has replied in each run
    std::string record{};                 ///< the key of its record, once a request has reached a server
  };

  DataCheck(const Scenario& scenario, Deployment& servers, const Checker& checker)
      : scenario_(scenario), servers_(servers), checker_(checker) {}

  static std::string log_key(std::string_view name);

  /// Checks the reply to a GET of the log, in a read that began at `begin`.
  Basis on_read(const Call&, Duration begin, const CommandReply&) const;
  /// Checks the same for a read without a lease, which began with the Call.
  void on_read_without_lease(const Call&, const CommandReply&) const;
  /// Announces a write, whose first command must append Write::entry to the log. The result lasts for the whole run.
  Write& begin_write(const Call&, bool is_fenced, Basis);
  void end_write(Write&, const Result<Replies>&) const;
  /// Checks that the write's record is deleted soon, unless a fault comes first. Call it when a write has ended whose
  /// every request must have been answered.
  void expect_deletion(const Write&) const;

  /// Call it for every command that a server gets from a client.
  void on_command(std::span<const std::string_view> words);
  /// Call it for every change of a server's data.
  void on_changes(Node&, const Changes&);
  /// Checks that the primaries have all confirmed writes. Call it after the last fault.
  void check_final_logs() const;

 private:
  const Write* last_confirmed(const std::string& name, Duration before) const;
  void on_run(const Node&, std::string_view log);
  void check_basis(const Write&, std::string_view log_before) const;
  void check_is_replicated(const Write&) const;
  void check_is_kept(const Write&, std::string_view log) const;
  bool may_be_rolled_back(const Write&) const;

  const Scenario& scenario_;
  Deployment& servers_;
  const Checker& checker_;
  std::deque<Write> writes_;
  std::set<std::string, std::less<>> deleted_records_;
};

}  // namespace redlease::sim
