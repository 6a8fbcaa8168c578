#include <cstdlib>
#include <iostream>
#include <redlease/redlease.hpp>

namespace {

class Counting : public redlease::Observer {
 public:
  void on_event(const redlease::Event& event) noexcept override {
    count += event.kind == redlease::Event::Kind::acquired ? 1 : 0;
  }
  int count{0};
};

}  // namespace

int main() {
  const auto seen = std::make_shared<Counting>();
  const char* const url = std::getenv("REDLEASE_URL");
  redlease::Client client{url != nullptr ? url : "memory:", {.observer = seen}};
  redlease::LeaseGuard lease{client, "report:monthly"};
  const redlease::AcquireResult second = client.try_acquire("report:monthly");
  if (!second.busy()) return 1;

  try {
    redlease::LeaseGuard third{client, "report:monthly"};
    return 2;
  } catch (const redlease::AcquireError& error) {  // its type must match across the library's boundary
    if (error.outcome() != redlease::AcquireOutcome::busy || error.code() != redlease::Errc::busy) return 3;
  }
  redlease::Client other{"memory:"};
  if (!other.ping().has_value() || seen->count != 1) return 4;

  std::cout << "fence " << lease.fencing_token() << '\n';
  return lease.release() == redlease::ReleaseOutcome::released ? 0 : 5;
}
