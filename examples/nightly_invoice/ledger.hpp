#pragma once
// The SQLite database to which the nightly_invoice example posts its invoices. It checks fencing tokens, and so refuses
// the writes of a worker whose lease has passed to another.
#include <redlease/redlease.hpp>

#include "invoices.hpp"
#include "sqlite.hpp"

class Ledger {
 public:
  explicit Ledger(const std::string& file) : db_(file) {
    db_.run("PRAGMA synchronous = OFF");  // This example need not survive a power cut.
    db_.run("CREATE TABLE IF NOT EXISTS book(id INTEGER PRIMARY KEY, fence INTEGER NOT NULL)");
    db_.run(
        "CREATE TABLE IF NOT EXISTS entry(line INTEGER PRIMARY KEY, night INTEGER, invoice TEXT, cents INTEGER, "
        "fence INTEGER, UNIQUE(night, invoice))");
    db_.run("CREATE TABLE IF NOT EXISTS summary(night INTEGER, fence INTEGER)");
  }

  // Stores the fence, so that every older one is refused from now on. Call this before reading, or an earlier holder
  // could still change what was read. Returns false if a newer fence is stored already.
  bool open_book(redlease::FencingToken fence) {
    return db_.run(
               "INSERT INTO book VALUES (1, ?1) ON CONFLICT(id) DO UPDATE SET fence = excluded.fence "
               "WHERE fence <= excluded.fence",
               {static_cast<std::int64_t>(fence)}) == 1;
  }

  // Checks the fence and posts the invoice in one statement. Returns false if a later holder has called open_book().
  bool post(std::int64_t night, const Invoice& invoice, redlease::FencingToken fence) {
    return db_.run("INSERT INTO entry(night, invoice, cents, fence) SELECT ?1, ?2, ?3, ?4 FROM book WHERE fence = ?4",
                   {night, invoice.number, invoice.cents, static_cast<std::int64_t>(fence)}) == 1;
  }

  // Stands for sending an email. Like a real mail server, it neither checks the fence nor detects a duplicate.
  void mail_summary(std::int64_t night, redlease::FencingToken fence) {
    db_.run("INSERT INTO summary VALUES (?1, ?2)", {night, static_cast<std::int64_t>(fence)});
  }
  std::int64_t summaries(std::int64_t night) {
    return db_.number("SELECT count(*) FROM summary WHERE night = ?1", {night});
  }

  std::int64_t posted(std::int64_t night) {
    return db_.number("SELECT count(DISTINCT invoice) FROM entry WHERE night = ?1", {night});
  }

  std::int64_t lines(std::int64_t night) { return db_.number("SELECT count(*) FROM entry WHERE night = ?1", {night}); }

  std::int64_t cents(std::int64_t night) {
    return db_.number("SELECT sum(cents) FROM entry WHERE night = ?1", {night});
  }

  std::int64_t leases(std::int64_t night) {
    return db_.number("SELECT count(DISTINCT fence) FROM entry WHERE night = ?1", {night});
  }

  std::int64_t stale_lines() {
    return db_.number("SELECT count(*) FROM entry a JOIN entry b ON a.line < b.line AND a.fence > b.fence");
  }

 private:
  Database db_;
};
