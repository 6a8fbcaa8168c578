#pragma once
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct redisReader;

namespace redlease::inline v0 {

struct RawReply {
  enum class Kind { nil, status, text, integer, error, array };
  Kind kind{Kind::nil};
  long long integer{};
  std::string text;  ///< set if the kind is status, text or error
  std::vector<RawReply> elements;
};

/// Formats a reply for a failure message, for example as `OK`, `(error) …` or `[1, nil]`.
std::string to_string(const RawReply&);

/// Parses a stream of RESP bytes into replies. It can also parse commands, which are arrays of strings.
class RawReader {
 public:
  RawReader();
  void feed(std::string_view bytes);
  /// Returns the next reply, or nothing if more bytes are needed. Throws std::runtime_error if the bytes are not RESP.
  std::optional<RawReply> next();

 private:
  struct Deleter {
    void operator()(redisReader*) const noexcept;
  };
  std::unique_ptr<redisReader, Deleter> reader_;
};

/// Encodes `text` as a RESP bulk string.
inline std::string bulk_string(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

/// Encodes one command in RESP.
std::string raw_command(const std::vector<std::string>& argv);

}  // namespace redlease::inline v0
