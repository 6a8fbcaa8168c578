#pragma once
// These constants name the scripts that run on the server, for the code that encodes requests on any thread. Each has a
// unique number, which selects its bit in a connection's SHA cache. The sources in src/lua say what each takes and
// returns.
#include "redlease/detail/backend/redis/lua_text.hpp"
#include "redlease/detail/resp/script.hpp"

namespace redlease::inline v0::detail {

struct Scripts {
  static constexpr Script acquire{0, lua::acquire_script, lua::acquire_sha};
  static constexpr Script renew{1, lua::renew_script, lua::renew_sha};
  static constexpr Script release{2, lua::release_script, lua::release_sha};
  static constexpr Script queue_acquire{3, lua::queue_acquire_script, lua::queue_acquire_sha};
  static constexpr Script queue_release{4, lua::queue_release_script, lua::queue_release_sha};
  static constexpr Script shares_acquire{5, lua::shares_acquire_script, lua::shares_acquire_sha};
  static constexpr Script shares_renew{6, lua::shares_renew_script, lua::shares_renew_sha};
  static constexpr Script shares_release{7, lua::shares_release_script, lua::shares_release_sha};
  static constexpr Script shares_free{8, lua::shares_free_script, lua::shares_free_sha};
  static constexpr Script shares_touch{9, lua::shares_touch_script, lua::shares_touch_sha};
  static constexpr Script shares_acquire_uncontended{10, lua::shares_acquire_uncontended_script,
                                                     lua::shares_acquire_uncontended_sha};
  static constexpr Script shares_release_uncontended{11, lua::shares_release_uncontended_script,
                                                     lua::shares_release_uncontended_sha};
  static constexpr Script exclusive_adopt{12, lua::exclusive_adopt_script, lua::exclusive_adopt_sha};
  static constexpr Script exclusive_free{13, lua::exclusive_free_script, lua::exclusive_free_sha};
  static constexpr Script exclusive_touch{14, lua::exclusive_touch_script, lua::exclusive_touch_sha};
  static constexpr Script quorum_acquire{15, lua::quorum_acquire_script, lua::quorum_acquire_sha};
  static constexpr Script quorum_raise{16, lua::quorum_raise_script, lua::quorum_raise_sha};
  static constexpr Script quorum_renew{17, lua::quorum_renew_script, lua::quorum_renew_sha};
  static constexpr Script quorum_release{18, lua::quorum_release_script, lua::quorum_release_sha};
  static constexpr Script quorum_break{19, lua::quorum_break_script, lua::quorum_break_sha};
  static constexpr Script break_lease{20, lua::common_break_script, lua::common_break_sha};
  static constexpr Script inspect{21, lua::common_inspect_script, lua::common_inspect_sha};
  static constexpr Script keep_meta{22, lua::common_keep_meta_script, lua::common_keep_meta_sha};
  static constexpr Script record{23, lua::common_record_script, lua::common_record_sha};
  static constexpr Script time{24, lua::common_time_script, lua::common_time_sha};
  static constexpr Script fenced_get{25, lua::fenced_get_script, lua::fenced_get_sha};
  static constexpr Script fenced_set{26, lua::fenced_set_script, lua::fenced_set_sha};
  static constexpr Script touch_record{27, lua::common_touch_record_script, lua::common_touch_record_sha};
  static constexpr Script data_acquire{28, lua::data_acquire_script, lua::data_acquire_sha};
  static constexpr Script data_read{29, lua::data_read_script, lua::data_read_sha};
  static constexpr Script data_write{30, lua::data_write_script, lua::data_write_sha};
};

}  // namespace redlease::inline v0::detail
