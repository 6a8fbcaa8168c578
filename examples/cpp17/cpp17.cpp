#include <exception>
#include <iostream>
#include <mutex>
#include <string>

#include "lease_mutex.hpp"

static_assert(__cplusplus == 201703L, "this file is meant to stay at C++17");

int main() try {
  const std::string name = "lock:report:monthly";
  LeaseMutex mutex{name};
  const std::unique_lock lock{mutex, std::chrono::seconds(5)};
  if (!lock) {
    std::cerr << "another process is still writing the report\n";
    return 1;
  }
  for (int page = 1; page <= 3; ++page) {
    std::cout << "page " << page << " with fence " << mutex.fencing_token(name) << '\n';
    mutex.ensure_held();  // Unlike a mutex, a lease can be lost, and `lock` does not notice that.
  }
} catch (const std::exception& error) {  // The server is unreachable, or the lease was lost.
  std::cerr << error.what() << '\n';
  return 1;
}
