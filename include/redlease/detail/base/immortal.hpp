#pragma once
#include <array>
#include <cstddef>
#include <new>

namespace redlease::inline v0::detail {

// The program's only T. It is created on first use without the heap, so that noexcept functions can return it. It is
// never destroyed, since errors and leases in static objects still refer to it at exit.
template <class T>
const T& immortal() noexcept {
  alignas(T) static std::array<std::byte, sizeof(T)> room;
  static const T& made = *new (room.data()) T;
  return made;
}

}  // namespace redlease::inline v0::detail
