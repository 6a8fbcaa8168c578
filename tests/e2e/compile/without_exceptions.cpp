// Checks that a program that is compiled with -fno-exceptions can validate URLs and names. An exception would abort it.
#include <cstdio>
#include <cstdlib>

#include "redlease/client.hpp"
#include "redlease/testing/manual_clock.hpp"

using namespace redlease;

static void check(bool holds, const char* what) {
  if (holds) return;
  std::printf("wrong answer for %s\n", what);
  std::exit(EXIT_FAILURE);
}

int main() {
  const char* const unset = nullptr;
  const ManualClock clock;
  const Client client{"memory:jobs", {.key_prefix = "lease:"}};

  check(!validate_url("redis://host", {.acks = 1}), "a valid URL");
  check(validate_url("http://host").has_value(), "another scheme");
  check(validate_url(unset).has_value(), "a null URL");
  check(validate_url("memory:", {.acks = 1}).has_value(), "options that do not fit the URL");
  check(validate_url("memory:jobs", {.clock = &clock}).has_value(), "a second clock");

  check(!validate_name(client, "job"), "a valid name");
  check(validate_name(client, unset).has_value(), "a null name");
  check(validate_name(client, "meta").has_value(), "a name that is a helper key with the prefix");
}
