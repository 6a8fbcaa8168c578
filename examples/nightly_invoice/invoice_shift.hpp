#pragma once
// A Shift holds one worker's instructions for one night, and an ExitCode says how its night has ended.
#include <redlease/redlease.hpp>

#include <chrono>
#include <print>
#include <string>

constexpr const char* nightly_lease = "example:nightly-invoices";
constexpr const char* summary_job = "example:nightly-summary";
constexpr redlease::Millis nightly_ttl = std::chrono::seconds(2);
constexpr std::size_t accident_at = 5;  // A worker is killed or paused after it has posted this many invoices.

struct Shift {
  std::string worker{}, ledger{};
  std::int64_t night{};
  redlease::Deadline two_oclock{};
  redlease::Millis wait{0};
  int accident{};            // the signal that a worker sends itself after accident_at invoices, or 0 for none
  redlease::Millis late{0};  // how much later each worker starts than the one before, as if its clock were slow
  bool mails_summary{};      // whether the worker mails a summary instead of posting the invoices

  // Prints a line with the worker's name and the pretended time of night.
  void log(const std::string& text) const {
    const auto ms = std::chrono::duration_cast<redlease::Millis>(redlease::LeaseClock::now() - two_oclock).count();
    std::println("  02:00:{:02}.{:03}  {:8}  {}", ms / 1000, ms % 1000, worker, text);
  }
};

enum ExitCode : int { finished = 0, skipped = 10, lost = 11, fenced_off = 12, out_of_reach = 13 };

// Runs one worker's night, including the acquire. It is defined in invoice_shift.cpp.
ExitCode work(const Shift&);

// These functions do the work for which the lease must be held. They are defined in invoice_worker.cpp.
ExitCode post_invoices(const Shift&, redlease::LeaseGuard);
void mail_summary(const Shift&, const redlease::LeaseGuard&);
