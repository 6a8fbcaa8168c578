// Corrects the stock of an item: reads the number in the books, lets somebody count the shelf, writes what was counted.
// The lease lets one person count at a time. The fence makes the database refuse a count that comes too late.
#include <libpq-fe.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <optional>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <vector>

using namespace std::chrono_literals;

namespace {

// Runs one statement, and returns the first column of its row if there is one.
std::optional<std::string> run(PGconn* db, const char* sql, const std::vector<std::string>& values) {
  std::vector<const char*> texts;
  for (const std::string& value : values) texts.push_back(value.c_str());
  const std::unique_ptr<PGresult, decltype(&PQclear)> result{
      PQexecParams(db, sql, static_cast<int>(texts.size()), nullptr, texts.data(), nullptr, nullptr, 0), PQclear};
  if (PQresultStatus(result.get()) != PGRES_TUPLES_OK) throw std::runtime_error(PQerrorMessage(db));
  if (PQntuples(result.get()) == 0) return std::nullopt;
  return PQgetvalue(result.get(), 0, 0);
}

// Returns false if the database has refused the correction, because a later holder has stored a higher fence.
bool correct_stock(PGconn* db, redlease::FencingToken token) {
  const std::string fence = std::to_string(to_integer(token));
  // Store our fence while we read the count. After that, no earlier holder can change what we have read.
  const auto books = run(db, "UPDATE stock SET fence = $1 WHERE item = 42 AND fence <= $1 RETURNING count", {fence});
  if (!books) return false;
  std::println("{} in the books. How many are on the shelf?", *books);
  std::fflush(stdout);
  unsigned shelf = 0;
  if (!(std::cin >> shelf)) throw std::runtime_error("that is not a number");
  return run(db, "UPDATE stock SET count = $2 WHERE item = 42 AND fence = $1 RETURNING count",
             {fence, std::to_string(shelf)})
      .has_value();
}

}  // namespace

int main() try {
  // libpq takes the database's address and login from PGHOST, PGDATABASE, PGUSER and so on.
  const std::unique_ptr<PGconn, decltype(&PQfinish)> db{PQconnectdb(""), PQfinish};
  if (PQstatus(db.get()) != CONNECTION_OK) throw std::runtime_error(PQerrorMessage(db.get()));

  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  const auto lease = redis.acquire("lock:stock:42", {.ttl = 5s, .wait = 20s, .max_hold = 10min});
  const bool corrected = correct_stock(db.get(), lease.fencing_token());
  std::println("{}", corrected ? "corrected" : "refused: somebody else has counted since");
  return corrected ? EXIT_SUCCESS : EXIT_FAILURE;
} catch (const std::exception& error) {  // The database, the input or the acquire has failed.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
