#pragma once
// Provides constant objects that must stay valid while the process exits, such as the error categories and the real
// clock. Any thread may ask for them.
#include <array>
#include <cstddef>
#include <new>

namespace redlease::inline v0::detail {

// Returns the program's only T. It is created on first use without the heap, so that noexcept functions can return it.
// It is never destroyed, since errors and leases in static objects still refer to it at exit.
template <class T>
const T& immortal() noexcept {
  alignas(T) static std::array<std::byte, sizeof(T)> storage;
  static const T& made = *new (storage.data()) T;
  return made;
}

}  // namespace redlease::inline v0::detail
