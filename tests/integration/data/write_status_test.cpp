// Tests each transition of WriteStatus, and when it lets a record be deleted.
#include <gtest/gtest.h>

#include <initializer_list>

#include "redlease/detail/data/write_status.hpp"

namespace redlease::write_status_test {
namespace {

using detail::WriteStatus;
using enum WriteStatus::Finding;
using State = WriteStatus::State;

WriteStatus after(std::initializer_list<WriteStatus::Finding> findings) {
  WriteStatus status;
  for (const WriteStatus::Finding finding : findings) status.on(finding);
  return status;
}

TEST(WriteStatus, Transitions) {
  const struct {
    WriteStatus before;
    State is, after_no_reply, after_part, after_outcome, after_refusal;
  } table[]{
      {after({}), State::not_run, State::in_doubt, State::in_doubt, State::has_run, State::not_run},
      {after({no_reply}), State::in_doubt, State::in_doubt, State::in_doubt, State::has_run, State::not_run},
      {after({outcome}), State::has_run, State::repeat_in_doubt, State::repeat_in_doubt, State::has_run,
       State::not_run},
      {after({outcome, no_reply}), State::repeat_in_doubt, State::repeat_in_doubt, State::repeat_in_doubt,
       State::has_run, State::not_run},
  };
  const auto next = [](WriteStatus status, WriteStatus::Finding finding) {
    status.on(finding);
    return status.state();
  };
  for (const auto& row : table) {
    EXPECT_EQ(row.before.state(), row.is);
    EXPECT_EQ(next(row.before, no_reply), row.after_no_reply);
    EXPECT_EQ(next(row.before, part_of_outcome), row.after_part);
    EXPECT_EQ(next(row.before, outcome), row.after_outcome);
    EXPECT_EQ(next(row.before, refusal), row.after_refusal);
  }
}

TEST(WriteStatus, RecordIsUselessOnlyIfEachAttemptWasAnswered) {
  for (const WriteStatus& status :
       {after({outcome}), after({refusal}), after({part_of_outcome, outcome}), after({outcome, outcome})})
    EXPECT_TRUE(status.leaves_useless_record());
  for (const WriteStatus& status : {after({}), after({no_reply}), after({part_of_outcome}), after({no_reply, outcome}),
                                    after({no_reply, refusal}), after({outcome, no_reply, outcome})})
    EXPECT_FALSE(status.leaves_useless_record());
}

}  // namespace
}  // namespace redlease::write_status_test
