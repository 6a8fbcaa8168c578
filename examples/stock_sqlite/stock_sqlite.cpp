// Corrects the stock of an item: reads the number in the books, lets somebody count the shelf, writes what was counted.
// The lease lets one person count at a time. The fence makes the database refuse a count that comes too late.
#include <sqlite3.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <initializer_list>
#include <iostream>
#include <memory>
#include <optional>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>

using namespace std::chrono_literals;

namespace {

// Runs one statement, and returns the first column of its row if there is one.
std::optional<std::int64_t> run(sqlite3* db, const char* sql, std::initializer_list<std::int64_t> values = {}) {
  sqlite3_stmt* prepared = nullptr;
  if (sqlite3_prepare_v2(db, sql, -1, &prepared, nullptr) != SQLITE_OK) throw std::runtime_error(sqlite3_errmsg(db));
  const std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)> statement{prepared, sqlite3_finalize};
  int place = 0;
  for (const std::int64_t value : values) {
    if (sqlite3_bind_int64(prepared, ++place, value) != SQLITE_OK) throw std::runtime_error(sqlite3_errmsg(db));
  }
  std::optional<std::int64_t> result;
  int status = sqlite3_step(prepared);
  for (; status == SQLITE_ROW; status = sqlite3_step(prepared)) result = sqlite3_column_int64(prepared, 0);
  if (status != SQLITE_DONE) throw std::runtime_error(sqlite3_errmsg(db));
  return result;
}

// Returns false if the database has refused the correction, because a later holder has stored a higher fence.
bool correct_stock(sqlite3* db, redlease::FencingToken token) {
  const auto fence = static_cast<std::int64_t>(token);
  // Store our fence while we read the count. After that, no earlier holder can change what we have read.
  const auto books = run(db, "UPDATE stock SET fence = ?1 WHERE item = 42 AND fence <= ?1 RETURNING count", {fence});
  if (!books) return false;
  std::println("{} in the books. How many are on the shelf?", *books);
  std::fflush(stdout);
  std::int64_t shelf = 0;
  if (!(std::cin >> shelf)) throw std::runtime_error("that is not a number");
  return run(db, "UPDATE stock SET count = ?2 WHERE item = 42 AND fence = ?1 RETURNING count", {fence, shelf})
      .has_value();
}

}  // namespace

int main(int argc, char** argv) try {
  sqlite3* opened = nullptr;
  const int status = sqlite3_open(argc > 1 ? argv[1] : "stock.sqlite", &opened);
  const std::unique_ptr<sqlite3, decltype(&sqlite3_close)> db{opened, sqlite3_close};
  if (status != SQLITE_OK) throw std::runtime_error(sqlite3_errmsg(opened));
  sqlite3_busy_timeout(opened, 5'000);
  run(opened, "CREATE TABLE IF NOT EXISTS stock(item INTEGER PRIMARY KEY, count INTEGER, fence INTEGER NOT NULL)");
  run(opened, "INSERT OR IGNORE INTO stock VALUES (42, 10, 0)");

  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  const auto lease = redis.acquire("lock:stock:42", {.ttl = 5s, .wait = 20s, .max_hold = 10min});
  const bool corrected = correct_stock(opened, lease.fencing_token());
  std::println("{}", corrected ? "corrected" : "refused: somebody else has counted since");
  return corrected ? EXIT_SUCCESS : EXIT_FAILURE;
} catch (const std::exception& error) {  // The database, the input or the acquire has failed.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
