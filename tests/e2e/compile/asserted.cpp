// Each marked call must fail to compile, with a static_assert that says what to write instead.
#include <functional>
#include <vector>

#include "redlease/once.hpp"

using namespace redlease;

void result_that_is_no_exit_code(const Client& client, const OnceOptions& daily, const std::vector<int>& invoices) {
  const auto count = [&](const LeaseGuard&, const RunRecord&) { return invoices.size(); };
  const auto succeed = [](const LeaseGuard&, const RunRecord&) { return true; };
  const std::function<long(const LeaseGuard&)> wrapped;
  (void)run_once(client, "job", daily, count);                // assertion: must return void, or an int
  (void)run_once(client, "job", daily, {}, succeed);          // assertion: must return void, or an int
  (void)run_once(client, "job", daily, wrapped);              // assertion: must return void, or an int
  (void)run_once(client, "job", daily, [] { return true; });  // assertion: must return void, or an int
}

void other_parameters(const Client& client, const OnceOptions& daily) {
  (void)run_once(client, "job", daily, [](const RunRecord&) {});  // assertion: the work must take
}
