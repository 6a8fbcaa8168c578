// The work that is done under the lease. A worker first stores its fence in the ledger, and checks before each invoice
// that it still holds the lease. If it loses the lease just after that check, the ledger refuses the write.
#include <csignal>
#include <thread>

#include "invoice_shift.hpp"
#include "ledger.hpp"

using namespace std::chrono_literals;

ExitCode post_invoices(const Shift& shift, redlease::LeaseGuard lease) {
  const auto fence = lease.fencing_token();
  const auto invoices = read_invoices();
  const std::string count = std::to_string(invoices.size());
  Ledger ledger(shift.ledger);
  if (!ledger.open_book(fence)) return fenced_off;

  // Continue after the last invoice that an earlier holder has posted.
  const auto first = static_cast<std::size_t>(ledger.posted(shift.night));
  if (first == invoices.size()) {
    shift.log("has the lease now, finds every invoice posted and goes home");
    return finished;
  }
  shift.log("has the lease, fence " + std::to_string(static_cast<std::uint64_t>(fence)) + "; begins at invoice " +
            std::to_string(first + 1) + " of " + count);

  for (std::size_t i = first; i < invoices.size(); ++i) {
    if (!lease.held()) {
      shift.log("lost the lease: " + std::string(to_string(lease.loss().value())));
      return lost;
    }
    std::this_thread::sleep_for(80ms);  // This stands for printing and mailing the invoice.
    // Kill or pause this worker at the worst moment: after it has checked the lease, but before it writes.
    if (i == accident_at && first < i && shift.accident != 0) ::raise(shift.accident);
    if (!ledger.post(shift.night, invoices[i], fence)) {
      shift.log("wants to post invoice " + std::to_string(i + 1) + "; the ledger refuses, a newer fence has opened it");
      return fenced_off;
    }
  }

  const auto released = lease.release();
  shift.log("posted invoices " + std::to_string(first + 1) + " to " + count + ", lease " +
            std::string(to_string(released)));
  return finished;
}

void mail_summary(const Shift& shift, const redlease::LeaseGuard& lease) {
  std::this_thread::sleep_for(50ms);
  Ledger(shift.ledger).mail_summary(shift.night, lease.fencing_token());
  shift.log("has mailed the summary");
}
