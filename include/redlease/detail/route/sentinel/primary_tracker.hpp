#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// What one sentinel says about the primary. Only the address is known if the user may not ask for more.
struct SentinelReport {
  std::string host;
  std::uint16_t port;
  std::int64_t epoch{0};      // sentinels number the failovers: the higher number is right
  std::string run_id{};       // of the primary; up to 10 s old, and empty for as long after a failover
  bool reachable{true};       // the sentinel has a working connection to that address
  bool failing_over{false};   // it is replacing the server at that address
  std::string sentinel_id{};  // several addresses may lead to one sentinel
  std::size_t group_size{0};  // how many sentinels it knows, itself included
  Deadline requested_at{};
  bool newcomer{false};  // it has taken the place of another sentinel, and no majority has agreed with it yet
};

// Decides which address is the primary's, and whether the server there is the primary. No I/O. Not thread-safe.
class PrimaryTracker {
 public:
  using Reports = std::span<const SentinelReport>;  // the latest from each address that answers

  // `configured`: how many sentinels the URL names.
  explicit PrimaryTracker(std::size_t configured) noexcept : configured_(configured) {}

  // The report that names the primary; empty before the first.
  const std::optional<SentinelReport>& current() const noexcept { return current_; }
  // Whether the reports come from most sentinels of the group, and from more than one. Those that name another
  // primary for the current epoch do not count: only more reports can decide that.
  bool has_majority(Reports) const;
  // Whether such a majority names the same primary as this report.
  bool majority_agrees(const SentinelReport&, Reports) const;

  // A report has arrived.
  void on_reports(Reports, Deadline now);
  // A new connection to the current address has reached a server that calls itself a primary. Returns whether to use
  // it; if not, newer reports may change that. `run_id`: empty if the server does not report it.
  bool on_connected(const std::string& run_id, Reports, Deadline now);
  // A new connection to the current address has reached no server, or a replica.
  void on_failure(Deadline now) noexcept;

 private:
  // What is known about the server at the current address.
  struct Server {
    std::string reported_id{};
    std::optional<std::string> accepted_id{}, candidate_id{};
    Deadline candidate_since{};
    std::optional<Deadline> first_failure{};  // since a primary last answered
    Deadline last_failure{};
  };

  bool is_majority(std::size_t sentinels, Reports) const;
  bool may_lower_epoch(const SentinelReport&, Reports, Deadline now) const;
  bool is_confirmed(const std::string& run_id, Reports) const;

  const std::size_t configured_;
  std::optional<SentinelReport> current_;
  Server server_;
};

}  // namespace redlease::inline v0::detail
