#pragma once
// Checks the ledger after the last night. Each invoice must have been posted exactly once in each night of posting,
// even though workers were killed and paused.
#include <print>

#include "invoice_shift.hpp"
#include "ledger.hpp"

inline void audit_night(Ledger& ledger, std::int64_t night, std::int64_t min_leases) {
  std::int64_t count = 0;
  std::int64_t total = 0;
  for (const Invoice& invoice : read_invoices()) {
    ++count;
    total += invoice.cents;
  }
  const std::int64_t leases = ledger.leases(night);
  expect(ledger.posted(night) == count, "every invoice is posted");
  expect(ledger.lines(night) == count, "no invoice is posted twice");
  expect(ledger.cents(night) == total, "the sum is right");
  expect(leases >= min_leases, "as many leases were needed as the night tells of");
  std::println("  night {}  {} invoices, each posted once, {}.{:02} in all, under {} lease{}", night, count,
               total / 100, total % 100, leases, leases == 1 ? "" : "s");
}

inline void audit(const std::string& file) {
  std::println("\nWhat the ledger and the server say:");
  Ledger ledger(file);
  audit_night(ledger, 1, 1);
  audit_night(ledger, 2, 2);
  audit_night(ledger, 3, 2);
  expect(ledger.summaries(4) == 1, "the summary was mailed once");
  std::println("  night 4  one summary, mailed once");
  expect(ledger.stale_lines() == 0, "nothing was posted with a fence older than one before");
  redlease::Client redis{server_url()};
  const auto info = redis.inspect(nightly_lease).value();
  expect(!info.held, "nobody holds the lease");
  std::println("  nothing was posted with a stale fence; nobody holds the lease");
}
