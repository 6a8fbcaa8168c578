// Replaces libc's functions for clocks, sleeping, random numbers, process ids and host names with simulated ones.
#include <netdb.h>
#include <sched.h>
#include <unistd.h>

#include <cstdio>
#include <random>

#include "libc.hpp"
#include "network.hpp"

namespace redlease::sim::kernel {
namespace {

constexpr long nanos_per_second = 1'000'000'000;
constexpr time_t max_seconds = 4'000'000'000;  // a longer time could overflow, so it counts as never

bool in_leak_check = false;

Duration to_duration(const timespec& time) { return Duration(time.tv_sec * nanos_per_second + time.tv_nsec); }

Duration read_clock(clockid_t clock) {
  if (clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID) return scheduler->cpu_time;
  if (clock == CLOCK_BOOTTIME) return Host::current().monotonic_time() + Host::current().time_suspended;
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  return is_wall ? Host::current().wall_time() : Host::current().monotonic_time();
}

}  // namespace

Duration deadline_after(const timespec* timeout) noexcept {
  if (timeout == nullptr || timeout->tv_sec > max_seconds) return never;
  return Host::current().true_time(Host::current().monotonic_time() + to_duration(*timeout));
}

Duration deadline_at(clockid_t clock, const timespec* time) noexcept {
  if (time == nullptr || time->tv_sec > max_seconds) return never;
  if (time->tv_sec < 0) return now();
  return Host::current().true_time(to_duration(*time) - read_clock(clock) + Host::current().monotonic_time());
}

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  // The library reads this clock before main(), when the simulation has not yet started. Returning the machine's real
  // uptime would make two runs with the same seed differ.
  if (scheduler == nullptr && clock == CLOCK_BOOTTIME) {
    *time = {};
    return 0;
  }
  if (scheduler == nullptr) return REDLEASE_REAL(clock_gettime)(clock, time);
  scheduler->step();
  const auto nanos = read_clock(clock).count();
  *time = {nanos / nanos_per_second, nanos % nanos_per_second};
  return 0;
}

int nanosleep(const timespec* duration, timespec* remaining) {
  if (scheduler == nullptr) return REDLEASE_REAL(nanosleep)(duration, remaining);
  scheduler->sleep_until(deadline_after(duration));
  return 0;
}

int usleep(useconds_t micros) {
  std::this_thread::sleep_for(std::chrono::microseconds(micros));
  return 0;
}

// LeakSanitizer calls this hook just before its check at exit. During the check it calls sched_yield() with the
// allocator locked, so from now on sched_yield() must not switch threads.
[[gnu::weak]] int __lsan_is_turned_off() {  // NOLINT(bugprone-reserved-identifier,readability-identifier-naming)
  in_leak_check = true;
  return 0;
}

// To detect a use after return, AddressSanitizer keeps local variables outside of the stack. LeakSanitizer does not
// look there for a fiber, so it would report all that the threads of a killed process own.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
const char* __asan_default_options() { return "detect_stack_use_after_return=0"; }

int sched_yield() noexcept {
  if (in_leak_check) return 0;
  const Duration wait = scheduler == nullptr ? Duration(0) : Host::current().wait_for_core;
  return usleep(10 + static_cast<useconds_t>(wait / std::chrono::microseconds(1)));
}

int getentropy(void* buffer, std::size_t size) {
  if (scheduler == nullptr) return REDLEASE_REAL(getentropy)(buffer, size);
  for (char& byte : std::span(static_cast<char*>(buffer), size)) byte = static_cast<char>(dice().roll());
  return 0;
}

pid_t getpid() noexcept { return scheduler == nullptr ? REDLEASE_REAL(getpid)() : Host::current().pid(); }

int gethostname(char* name, std::size_t size) noexcept {
  if (scheduler == nullptr) return REDLEASE_REAL(gethostname)(name, size);
  std::snprintf(name, size, "host-%s", Host::current().ip.c_str());
  return 0;
}

int getaddrinfo(const char* name, const char* service, const addrinfo* hints, addrinfo** found) {
  const auto real_lookup = REDLEASE_REAL(getaddrinfo);
  if (scheduler == nullptr) return real_lookup(name, service, hints, found);
  addrinfo numeric = hints != nullptr ? *hints : addrinfo{};
  const bool only_numeric = (numeric.ai_flags & AI_NUMERICHOST) != 0;
  numeric.ai_flags = AI_NUMERICHOST;
  if (const int code = real_lookup(name, service, &numeric, found); code == 0 || only_numeric) return code;
  const DnsRecord record = dns(name);
  scheduler->sleep_until(now() + record.delay);
  if (record.fails) return EAI_AGAIN;
  if (record.ip.empty()) return EAI_NONAME;
  std::vector<std::string> ips = record.more_ips;
  ips.push_back(record.ip);
  const std::size_t first = record.rotates && ips.size() > 1 ? dice().one_of(ips.size()) : 0;
  for (std::size_t i = 0; i < ips.size(); ++i) {
    if (const int code = real_lookup(ips[(first + i) % ips.size()].c_str(), service, &numeric, found); code != 0)
      return code;
    while (*found != nullptr) found = &(*found)->ai_next;
  }
  return 0;
}

}  // extern "C"
}  // namespace redlease::sim::kernel

// libstdc++'s own version gets its random numbers from the processor, so the seed would not determine them.
std::random_device::result_type std::random_device::_M_getval() {
  result_type value = 0;
  (void)!::getentropy(&value, sizeof value);
  return value;
}
