#pragma once
#include <array>

#include "redlease/detail/backend/redis/scripts.hpp"

namespace redlease::inline v0 {

inline constexpr std::array all_scripts = [] {
  using detail::Scripts;
  return std::array{Scripts::acquire,
                    Scripts::renew,
                    Scripts::release,
                    Scripts::queue_acquire,
                    Scripts::queue_release,
                    Scripts::shares_acquire,
                    Scripts::shares_renew,
                    Scripts::shares_release,
                    Scripts::shares_free,
                    Scripts::shares_touch,
                    Scripts::exclusive_adopt,
                    Scripts::exclusive_free,
                    Scripts::exclusive_touch,
                    Scripts::quorum_acquire,
                    Scripts::quorum_raise,
                    Scripts::quorum_renew,
                    Scripts::quorum_release,
                    Scripts::quorum_break,
                    Scripts::break_lease,
                    Scripts::inspect,
                    Scripts::keep_meta,
                    Scripts::record,
                    Scripts::time,
                    Scripts::fenced_get,
                    Scripts::fenced_set,
                    Scripts::data_acquire,
                    Scripts::data_read,
                    Scripts::data_write,
                    Scripts::touch_record,
                    Scripts::shares_acquire_uncontended,
                    Scripts::shares_release_uncontended};
}();

}  // namespace redlease::inline v0
