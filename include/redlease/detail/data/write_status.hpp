#pragma once
// WriteStatus is what the answers so far have shown of one guarded write. It does no I/O.
#include <cstdint>

namespace redlease::inline v0::detail {

class WriteStatus {
 public:
  enum class State : std::uint8_t {
    not_run,   // no attempt has run, or can still run
    in_doubt,  // an attempt may have run, or may still do so
    has_run,   // the commands have run. A repeat can only get that confirmed by replicas
    // They have run, and a repeat is in doubt. If a failover has undone them, that repeat may run them again.
    repeat_in_doubt,
  };

  // What an attempt has shown. One that was certainly not executed shows nothing.
  enum class Finding : std::uint8_t {
    no_reply,
    part_of_outcome,  // commands have run, but the answer lacks their replies
    outcome,          // commands have run, and the answer has their replies or their failure
    // The server has recorded a refusal, which holds for all attempts. If one has run before, a failover has undone it.
    refusal,
  };

  constexpr void on(Finding finding) noexcept {
    if (finding == Finding::no_reply) has_stray_copy_ = true;
    if (finding == Finding::outcome) {
      state_ = State::has_run;
    } else if (finding == Finding::refusal) {
      state_ = State::not_run;
    } else {
      state_ = has_run() ? State::repeat_in_doubt : State::in_doubt;
    }
    has_record_ = finding != Finding::no_reply;
  }

  constexpr State state() const noexcept { return state_; }
  constexpr bool has_run() const noexcept { return state_ == State::has_run || state_ == State::repeat_in_doubt; }
  constexpr bool is_in_doubt() const noexcept { return state_ == State::in_doubt || state_ == State::repeat_in_doubt; }
  // Returns whether the server has a record that nothing will ask for, if the call ends now. A request that got no
  // reply may still arrive at any time, and only the record keeps it from running.
  constexpr bool leaves_useless_record() const noexcept { return has_record_ && !is_in_doubt() && !has_stray_copy_; }

 private:
  State state_{State::not_run};
  bool has_record_{false};
  bool has_stray_copy_{false};
};

}  // namespace redlease::inline v0::detail
