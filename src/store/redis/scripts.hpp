#pragma once
// The scripts that run on the server. Their sources in lua/ say what each takes and returns.
#include "../../wire/script.hpp"
#include "lua_text.hpp"

namespace redlease::inline v0::detail {

struct Scripts {
  static constexpr Script acquire{lua::acquire_script, lua::acquire_sha};
  static constexpr Script renew{lua::renew_script, lua::renew_sha};
  static constexpr Script adopt{lua::adopt_script, lua::adopt_sha};
  static constexpr Script release{lua::release_script, lua::release_sha};
  static constexpr Script free{lua::free_script, lua::free_sha};
  static constexpr Script inspect{lua::inspect_script, lua::inspect_sha};
  static constexpr Script break_lease{lua::break_script, lua::break_sha};
  static constexpr Script fenced_set{lua::fenced_set_script, lua::fenced_set_sha};
  static constexpr Script time{lua::time_script, lua::time_sha};
  static constexpr Script quorum_acquire{lua::quorum_acquire_script, lua::quorum_acquire_sha};
  static constexpr Script quorum_raise{lua::quorum_raise_script, lua::quorum_raise_sha};
  static constexpr Script quorum_renew{lua::quorum_renew_script, lua::quorum_renew_sha};
  static constexpr Script quorum_release{lua::quorum_release_script, lua::quorum_release_sha};
  static constexpr Script quorum_break{lua::quorum_break_script, lua::quorum_break_sha};
};

}  // namespace redlease::inline v0::detail
