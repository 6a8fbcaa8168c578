#pragma once
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "framework/test_kit.hpp"
#include "raw_reply.hpp"
#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// A simple blocking Redis client, with which tests read and change a server's data without using the library. It
/// throws std::runtime_error if it cannot connect, if the connection ends, or if a reply takes more than 5 s. It is not
/// thread-safe.
class RawClient {
 public:
  explicit RawClient(const ServerAddress&);

  /// Sends a command and returns its reply. An error reply is returned too, and does not cause an exception.
  RawReply command(const std::vector<std::string>& argv);
  /// Like command(), but for an EVAL of one of the library's scripts. It appends the request ID that those scripts
  /// expect, and removes it from the reply.
  RawReply run_script(std::vector<std::string> argv);
  void send(const std::vector<std::string>& argv);
  RawReply receive(Millis limit = Millis(5000));

  // The following functions throw if the server replies with an error.
  void auth(const std::string& password);
  void auth(const std::string& user, const std::string& password);
  void set(const std::string& key, const std::string& value);
  std::optional<std::string> get(const std::string& key);
  long long pttl(const std::string& key);  ///< returns -1 if the key never expires, and -2 if it does not exist
  bool exists(const std::string& key);
  bool del(const std::string& key);
  void flushall();
  void config_set(const std::string& name, const std::string& value);
  std::vector<std::string> keys(const std::string& pattern = "*");  ///< returns the matching keys, sorted
  std::string info(const std::string& field);                       ///< returns the value of one field of INFO

  /// Shuts the socket down, so that a receive() on another thread ends as if the server had closed the connection.
  void shut_down();

 private:
  RawReply expect(RawReply::Kind, const std::vector<std::string>& argv);
  TestFd fd_;
  RawReader reader_;
};

}  // namespace redlease::inline v0
