// Plays four nights of an invoice job. Several processes start it at 02:00, but only one may do the work. A worker gets
// its lease in invoice_shift.cpp and works in invoice_worker.cpp. The database that checks fences is in ledger.hpp.
#include <algorithm>
#include <filesystem>

#include "invoice_audit.hpp"
#include "invoice_night.hpp"

using namespace std::chrono_literals;

namespace {

void four_nights(const std::string& ledger) {
  const Tally first =
      run_night({.ledger = ledger, .night = 1}, 4, "four workers start at 02:00; one does the work, the others skip.");
  // A worker that comes late may find the lease free again, and nothing left to do.
  const bool nothing_else =
      std::ranges::all_of(first, [](auto& t) { return t.first == finished || t.first == skipped; });
  expect(first.contains(finished) && nothing_else, "on the first night one finishes and the others skip");

  const Tally second = run_night({.ledger = ledger, .night = 2, .wait = 20s, .accident = SIGKILL}, 2,
                                 "one of two is killed in the middle; the other waits and goes on from there.");
  expect(second == Tally{{-SIGKILL, 1}, {finished, 1}}, "on the second night one is killed and one finishes");

  const Tally third = run_night({.ledger = ledger, .night = 3, .wait = 20s, .accident = SIGSTOP}, 2,
                                "one is paused past its lease and comes back when another has finished.");
  expect(third == Tally{{fenced_off, 1}, {finished, 1}}, "on the third night one is fenced off and one finishes");

  // The server may remember the fourth night from an earlier run of this program.
  const redlease::Client redis{server_url()};
  expect(redlease::reset_last_run(redis, summary_job).has_value(), "the server can be reached");
  const Tally fourth = run_night({.ledger = ledger, .night = 4, .wait = 20s, .late = 1s, .mails_summary = true}, 2,
                                 "mailing the summary takes 50 ms, and the clock of worker 2 is a second late.");
  expect(fourth == Tally{{finished, 1}, {skipped, 1}}, "on the fourth night one mails and one skips");
}

}  // namespace

int main(int argc, char** argv) {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write line by line even to a pipe, which the workers share.
  if (is_worker(argc)) return be_worker(argv);

  std::string directory = (std::filesystem::temp_directory_path() / "nightly_invoice.XXXXXX").string();
  expect(::mkdtemp(directory.data()) != nullptr, "there is room for the ledger");
  const std::string ledger = directory + "/ledger.sqlite";
  four_nights(ledger);
  audit(ledger);
  std::filesystem::remove_all(directory);
}
