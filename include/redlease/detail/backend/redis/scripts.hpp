#pragma once
// The scripts that run on the server. Their sources in src/lua say what each takes and returns.
#include "redlease/detail/backend/redis/lua_text.hpp"
#include "redlease/detail/resp/script.hpp"

namespace redlease::inline v0::detail {

struct Scripts {
  static constexpr Script acquire{0, lua::acquire_script, lua::acquire_sha};
  static constexpr Script renew{1, lua::renew_script, lua::renew_sha};
  static constexpr Script adopt{2, lua::adopt_script, lua::adopt_sha};
  static constexpr Script release{3, lua::release_script, lua::release_sha};
  static constexpr Script free{4, lua::free_script, lua::free_sha};
  static constexpr Script inspect{5, lua::inspect_script, lua::inspect_sha};
  static constexpr Script break_lease{6, lua::break_script, lua::break_sha};
  static constexpr Script fenced_set{7, lua::fenced_set_script, lua::fenced_set_sha};
  static constexpr Script touch{8, lua::touch_script, lua::touch_sha};
  static constexpr Script time{9, lua::time_script, lua::time_sha};
  static constexpr Script quorum_acquire{10, lua::quorum_acquire_script, lua::quorum_acquire_sha};
  static constexpr Script quorum_raise{11, lua::quorum_raise_script, lua::quorum_raise_sha};
  static constexpr Script quorum_renew{12, lua::quorum_renew_script, lua::quorum_renew_sha};
  static constexpr Script quorum_release{13, lua::quorum_release_script, lua::quorum_release_sha};
  static constexpr Script quorum_break{14, lua::quorum_break_script, lua::quorum_break_sha};
  static constexpr Script record{15, lua::record_script, lua::record_sha};
  static constexpr Script fenced_get{16, lua::fenced_get_script, lua::fenced_get_sha};
};

}  // namespace redlease::inline v0::detail
