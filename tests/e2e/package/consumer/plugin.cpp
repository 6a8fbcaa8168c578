// A plugin that catches each of the library's exceptions. debug_shared.cmake looks at its symbols.
#include <redlease/error.hpp>

extern "C" bool fails_for_its_lease(void (*work)()) {
  try {
    work();
  } catch (const redlease::AcquireError&) {
    return true;
  } catch (const redlease::LeaseLost&) {
    return true;
  }
  return false;
}
