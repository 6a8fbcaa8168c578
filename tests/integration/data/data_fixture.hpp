#pragma once
// Helpers for the tests of Client::read, Client::write and Client::update.
#include <iterator>
#include <memory>
#include <mutex>
#include <ostream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "framework/fixtures/renewal.hpp"

namespace redlease::inline v0 {

// NOLINTNEXTLINE(readability-identifier-naming): GoogleTest looks for this name
inline void PrintTo(const CommandReply& reply, std::ostream* out) {
  if (reply.kind() == CommandReply::Kind::array) {
    *out << ::testing::PrintToString(reply.array());
  } else if (reply.kind() == CommandReply::Kind::error) {
    *out << "(error) " << reply.error();
  } else {
    *out << reply.text_or("(nil)").substr(0, 100);
  }
}

}  // namespace redlease::inline v0

namespace redlease::testing_support {

// With these options, nothing expires or times out on a busy machine.
inline const LeaseOptions unhurried{.ttl = 1min, .wait = 20s, .op_timeout = 20s};

// Returns the code of the result's error, or no code if it has replies.
inline std::error_code code_of(const Result<Replies>& result) {
  return result.has_value() ? std::error_code() : result.error().code;
}

// Returns the message of the std::invalid_argument that the call throws.
template <class Call>
std::string mistake_in(const Call& call) {
  try {
    (void)call();
  } catch (const std::invalid_argument& mistake) {
    return mistake.what();
  }
  return "nothing was thrown";
}

inline std::vector<std::string> words_of(const std::string& text) {
  std::istringstream words(text);
  return {std::istream_iterator<std::string>(words), {}};
}

inline bool is_record(const std::string& key) { return key.ends_with(".lease:write-record"); }

// The function of an update that reads the key `count` and adds 1 to it.
inline Commands add_one_to_count(const Replies& old) { return {{"SET", "count", old.at(0).integer_or(0) + 1}}; }

// Records the names of the events about writes and losses.
class WriteEvents : public Observer {
 public:
  void on_event(const Event& event) noexcept override {
    const std::string_view kind = to_string(event.kind);
    if (!kind.starts_with("write_") && kind != "lost" && kind != "release_failed") return;
    const std::scoped_lock lock(mutex_);
    kinds_.emplace_back(kind);
  }
  std::vector<std::string> kinds() {
    const std::scoped_lock lock(mutex_);
    return kinds_;
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> kinds_;
};

}  // namespace redlease::testing_support
