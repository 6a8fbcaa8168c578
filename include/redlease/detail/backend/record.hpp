#pragma once
// run_once keeps a record of a job's last run beside the job's lease. This file has the request and the reply with
// which it reads and replaces that record through Backend::swap_record. They are plain data, for any thread.
//
// To a backend, the record is a text that is changed by compare-and-swap, and an empty text means that there is no
// record. A backend looks only at the second word, which is the run's owner token while the run may hold its lease.
#include <chrono>
#include <string>
#include <string_view>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

using ServerTime = std::chrono::sys_time<Millis>;

// Replaces the record of a job's last run by `desired` if it equals `expected`. If both are empty, the request only
// reads the record. It is safe to send the request twice.
struct RecordRequest {
  std::string_view key;  // the key of the job's lease
  std::string_view expected{}, desired{};
  // How long the server keeps the new record. A read makes the existing record last for at least this long.
  Millis retention{};
  std::string_view token{};  // if not empty, the record is replaced only while this owner token holds the lease
};

// The reply to a RecordRequest: the record of the job's last run as it is after the request, and the server's time.
struct RecordReply {
  std::string text;
  bool held{false};  // whether the owner token in the record still holds the lease
  ServerTime now{};
};

}  // namespace redlease::inline v0::detail
