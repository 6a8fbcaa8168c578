#pragma once
#include <array>

#include "redlease/detail/backend/redis/scripts.hpp"

namespace redlease::inline v0 {

inline constexpr std::array all_scripts = [] {
  using detail::Scripts;
  return std::array{Scripts::acquire,      Scripts::renew,          Scripts::adopt,          Scripts::release,
                    Scripts::free,         Scripts::inspect,        Scripts::break_lease,    Scripts::fenced_set,
                    Scripts::touch,        Scripts::time,           Scripts::quorum_acquire, Scripts::quorum_raise,
                    Scripts::quorum_renew, Scripts::quorum_release, Scripts::quorum_break,   Scripts::record,
                    Scripts::fenced_get};
}();

}  // namespace redlease::inline v0
