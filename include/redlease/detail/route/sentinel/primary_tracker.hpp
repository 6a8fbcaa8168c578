#pragma once
// Sentinels can disagree, and an address can pass to another server. PrimaryTracker decides from the sentinels' reports
// which address is the primary's, and whether the server at that address really is the primary. It does no I/O and is
// not thread-safe: the class Sentinels calls it under its mutex.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// What one sentinel says about the primary. If the user may not run SENTINEL MASTER, the report tells only the
// primary's address.
struct SentinelReport {
  std::string host;
  std::uint16_t port;
  // Sentinels number their failovers, so the report with the higher epoch is the newer one.
  std::int64_t epoch{0};
  // The primary's run_id, which changes at each restart. A sentinel's copy can be 10 s old, and can be empty for that
  // long after a failover.
  std::string run_id{};
  bool reachable{true};       // the sentinel has a working connection to the primary
  bool failing_over{false};   // the sentinel is in the middle of replacing this primary
  std::string sentinel_id{};  // identifies the sentinel, since several addresses may lead to the same one
  std::size_t group_size{0};  // how many sentinels this one knows, itself included
  Deadline requested_at{};
  // Whether a different sentinel used to reply at this sentinel's address, and no majority has yet named the same
  // primary as this one.
  bool newcomer{false};
  bool has_selected_replica{false};  // the sentinel is promoting a replica in place of this primary
};

class PrimaryTracker {
 public:
  using Reports = std::span<const SentinelReport>;  // the latest report from each sentinel address that replies

  // `configured` is the number of sentinels that the URL names.
  explicit PrimaryTracker(std::size_t configured) noexcept : configured_(configured) {}

  // Returns the report that is trusted to name the primary, or nothing until the first report has arrived.
  const std::optional<SentinelReport>& current() const noexcept { return current_; }
  // Returns whether the reports come from a majority of the sentinels, and from at least two. Reports that have the
  // current epoch (the number of the latest failover) but name another primary do not count, since only further reports
  // can resolve that conflict.
  bool has_majority(Reports) const;
  // Returns whether a majority of the sentinels, and at least two, name the same primary as this report.
  bool majority_agrees(const SentinelReport&, Reports) const;

  // Chooses the primary anew. It is called with all reports whenever one of them has arrived.
  void on_reports(Reports, Deadline now);
  // Is called when a new connection to the primary's address has reached a server that calls itself a primary. Returns
  // whether to use that server. A server that is rejected now may be accepted after newer reports have arrived.
  // `run_id` is empty if the server does not tell it.
  bool on_connected(const std::string& run_id, Reports, Deadline now);
  // Is called when a new connection to the primary's address has reached no server, or a replica.
  void on_failure(Deadline now) noexcept;

 private:
  // What is known about the server at the current address.
  struct Server {
    std::string reported_id{};                  // the run_id that the sentinels report
    std::optional<std::string> accepted_id{};   // the run_id of the server that was last accepted as the primary
    std::optional<std::string> candidate_id{};  // the latest run_id that needed the sentinels' confirmation
    Deadline candidate_since{};
    std::optional<Deadline> first_failure{};  // the first failed connection since a primary last replied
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
