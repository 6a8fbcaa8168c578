// Transfers money between two accounts in PostgreSQL, whose tables are in schema.sql. Each line of the input is
// "ID AMOUNT", and is answered with "ID done" or "ID declined". Repeat a line that got no answer: it counts only once.
#include <libpq-fe.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <limits>
#include <memory>
#include <optional>
#include <print>
#include <redlease/redlease.hpp>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

using namespace std::chrono_literals;

namespace {

// Runs one statement, and returns the first column of its row if there is one.
std::optional<std::string> run(PGconn* db, const char* sql, const std::vector<std::string>& values = {}) {
  std::vector<const char*> texts;
  texts.reserve(values.size());
  for (const std::string& value : values) texts.push_back(value.c_str());
  const std::unique_ptr<PGresult, decltype(&PQclear)> result{
      PQexecParams(db, sql, static_cast<int>(texts.size()), nullptr, texts.data(), nullptr, nullptr, 0), PQclear};
  const ExecStatusType status = PQresultStatus(result.get());
  if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) throw std::runtime_error(PQerrorMessage(db));
  if (PQntuples(result.get()) == 0) return std::nullopt;
  return PQgetvalue(result.get(), 0, 0);
}

struct Account {
  std::string name;
  std::string fence;
  std::int64_t balance = 0;
};

std::string lease_name(const std::string& account) { return "lock:account:" + account; }

// Stores our fence while it reads the balance. After that, no earlier holder can change the account.
Account read_account(PGconn* db, const redlease::MultiLeaseGuard& leases, const std::string& name) {
  const std::string fence = std::to_string(redlease::to_integer(leases.fencing_token(lease_name(name))));
  const auto balance =
      run(db, "UPDATE accounts SET fence = greatest(fence, $2) WHERE name = $1 RETURNING balance", {name, fence});
  if (!balance) throw std::invalid_argument("there is no account " + name);
  return {name, fence, std::stoll(*balance)};
}

void write_account(PGconn* db, const Account& account) {
  const auto written = run(db, "UPDATE accounts SET balance = $3 WHERE name = $1 AND fence = $2 RETURNING name",
                           {account.name, account.fence, std::to_string(account.balance)});
  if (!written) throw std::runtime_error("refused: a later holder has read the account " + account.name);
}

// Your checks go here. They may be slow, because no transaction is open.
bool approve(const Account& source, const Account& target, std::int64_t amount) {
  return amount <= source.balance && amount <= std::numeric_limits<std::int64_t>::max() - target.balance;
}

// Returns "done" or "declined", and the same again for each repeat of the id. Throws std::invalid_argument for a bad
// request. After any other exception, the outcome is unknown: close the connection, which ends its transaction, and
// repeat the call with a new one.
std::string transfer(const redlease::Client& redis, PGconn* db, const std::string& id, const std::string& from,
                     const std::string& to, std::int64_t amount) {
  if (from == to) throw std::invalid_argument("the two accounts must differ");
  if (amount <= 0) throw std::invalid_argument("the amount must be positive");
  const auto leases = redis.acquire(redlease::multi_lease(lease_name(from), lease_name(to)),
                                    {.ttl = 2s, .wait = 30s, .max_hold = 2min});
  Account source = read_account(db, leases, from);
  Account target = read_account(db, leases, to);

  // Look for the id only now, when an earlier attempt has either committed or can no longer do so.
  const auto earlier = run(db,
                           "SELECT CASE WHEN (source, target, amount) = ($2, $3, $4) THEN outcome ELSE 'other' END "
                           "FROM transfers WHERE id = $1",
                           {id, from, to, std::to_string(amount)});
  if (earlier == "other") throw std::invalid_argument("the id " + id + " belongs to another transfer");
  if (earlier) return *earlier;

  std::string outcome = "declined";
  if (approve(source, target, amount)) {
    source.balance -= amount;
    target.balance += amount;
    outcome = "done";
  }

  run(db, "BEGIN");
  // If this process is paused before its COMMIT, the database must free the rows for the next holder.
  run(db, "SET LOCAL idle_in_transaction_session_timeout = '2s'");
  write_account(db, from < to ? source : target);  // All transactions lock their rows in the same order.
  write_account(db, from < to ? target : source);
  run(db, "INSERT INTO transfers VALUES ($1, $2, $3, $4, $5)", {id, from, to, std::to_string(amount), outcome});
  run(db, "COMMIT");
  return outcome;
}

}  // namespace

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  if (argc != 3) throw std::invalid_argument("usage: several_names FROM TO");
  // libpq takes the database's address and login from PGHOST, PGDATABASE, PGUSER and so on.
  const std::unique_ptr<PGconn, decltype(&PQfinish)> db{PQconnectdb(""), PQfinish};
  if (PQstatus(db.get()) != CONNECTION_OK) throw std::runtime_error(PQerrorMessage(db.get()));
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  const redlease::Client redis{url};

  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words{line};
    std::string id;
    std::int64_t amount = 0;
    std::string surplus;
    if (!(words >> id >> amount) || words >> surplus) {
      throw std::invalid_argument("expected an id and a whole number of cents, but got: " + line);
    }
    const std::string outcome = transfer(redis, db.get(), id, argv[1], argv[2], amount);
    std::println("{} {}", id, outcome);
  }
} catch (const std::invalid_argument& error) {  // Repeating the request will not help.
  std::println(stderr, "{}", error.what());
  return 2;
} catch (const std::exception& error) {  // A server has failed, an account stayed busy, or our fence was stale.
  std::println(stderr, "{}\nRepeat the transfers that got no answer, with the same ids.", error.what());
  return EXIT_FAILURE;
}
