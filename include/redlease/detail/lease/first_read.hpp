#pragma once
// FirstRead is how update() has a GuardBuilder read data together with its acquire. The layer `data` implements it.
#include <optional>

#include "redlease/detail/backend/guarded_request.hpp"
#include "redlease/detail/io/task.hpp"
#include "redlease/guard.hpp"

namespace redlease::inline v0::detail {

class GuardBuilder;

class FirstRead {
 public:
  virtual ~FirstRead() = default;

  // Is called before each round that asks for the last name. Returns what the script of that name is to read, or null.
  virtual ReadWithAcquire* prepare(const GuardBuilder&) = 0;
  // Is called once the guard has all its names. Returns false if the script of the last grant has not brought the
  // replies, as after a hand-over. The builder then runs run() on the call loop as its last round, and calls finish().
  virtual bool take_replies(const Guard&) = 0;
  virtual Task<Unit> run() = 0;
  // Returns why there are no replies, or nothing if there are.
  virtual std::optional<Error> finish() = 0;
};

}  // namespace redlease::inline v0::detail
