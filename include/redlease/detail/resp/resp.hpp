#pragma once
// Writes commands and parses replies in RESP2, the wire protocol of Redis. This code only works on buffers, and the
// Connection does the I/O. Each object may be used by one thread at a time.
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/export.hpp"

struct redisReader;  // NOLINT(readability-identifier-naming): hiredis names it

namespace redlease::inline v0::detail {

// One reply of a server (RESP2).
struct Reply {
  enum class Kind : std::uint8_t { nil, integer, text, status, error, array };
  Kind kind{Kind::nil};
  long long integer{0};
  std::string text;          // a text or status, which may be any bytes, or an error, made printable() and cut short
  std::vector<Reply> items;  // the elements of an array, possibly followed by leftovers of an earlier reply
  std::size_t elements{0};   // the size of an array: only this many of `items` are valid

  bool is_error() const noexcept { return kind == Kind::error; }
  // Returns the first word of an error, such as "NOSCRIPT" or "ERR". The rest of the text differs between servers.
  std::string_view first_word() const noexcept { return std::string_view(text).substr(0, text.find(' ')); }
  // In an array of alternating names and values, returns the value of `name`, or an empty text if there is none.
  std::string_view field(std::string_view name) const noexcept {
    for (std::size_t i = 0; kind == Kind::array && i + 1 < elements; i += 2) {
      if (items[i].text == name) return items[i + 1].text;
    }
    return {};
  }
};

// Returns the value of the line "name:value" in a reply to INFO, or an empty text if there is no such line.
inline std::string_view info_field(std::string_view info, std::string_view name) noexcept {
  for (std::size_t at = info.find(name); at != info.npos; at = info.find(name, at + 1)) {
    const bool whole = (at == 0 || info[at - 1] == '\n') && info.substr(at + name.size()).starts_with(':');
    if (!whole) continue;
    const std::string_view value = info.substr(at + name.size() + 1);
    return value.substr(0, value.find_first_of("\r\n"));
  }
  return {};
}

// Escapes a server's error, and cuts out the middle of a long one.
std::string error_for_messages(std::string_view error);

// Appends one command to `frame`. Its words are those of all parts. hiredis' formatter allocates a new frame for every
// command; this function reuses the caller's buffer, so that a renewal allocates nothing.
REDLEASE_EXPORT void append_command_parts(std::string& frame,
                                          std::initializer_list<std::span<const std::string_view>> parts);
inline void append_command(std::string& frame, std::span<const std::string_view> words) {
  append_command_parts(frame, {words});
}
inline void append_command(std::string& frame, std::initializer_list<std::string_view> words) {
  append_command(frame, std::span(words.begin(), words.size()));
}

// Parses bytes into replies with hiredis' reader. Reuses its memory from reply to reply. Not thread-safe.
//
// Refuses replies that no correct server sends, before it allocates memory for them: more than max_elements in a
// reply, more than max_bytes, nesting deeper than max_depth, and RESP3 types, which we never ask for.
class ReplyReader {
 public:
  static constexpr std::size_t max_elements = 4'096, max_bytes = std::size_t{1} << 20, max_depth = 8;

  // Throws std::runtime_error if the hiredis that is linked does not fit the headers that redlease was compiled with.
  ReplyReader();
  ReplyReader(const ReplyReader&) = delete;
  ReplyReader& operator=(const ReplyReader&) = delete;
  ~ReplyReader();

  enum class State : std::uint8_t { needs_more, ready, broken };

  // Adds received bytes, in pieces of any size.
  void feed(std::string_view bytes);

  // Parses the next reply if enough bytes have arrived. Once it has returned `broken`, it always does.
  State next();

  // The reply that next() parsed; valid until the next call of next(). It may be moved from.
  Reply& reply() noexcept { return root_; }
  // Takes back the memory of an array that was moved out of reply(), so that a later reply need not allocate.
  void recycle(Reply&) noexcept;

  // Raises the size limits to fit the slot map of any cluster, or a value that the program has stored with a fenced
  // write.
  void raise_size_limits() noexcept {
    element_limit_ = 128 * max_elements;
    byte_limit_ = 16 * max_bytes;
  }
  // Restores the normal size limits, and frees the memory of a large reply. Call it only between two replies. It
  // invalidates reply().
  void restore_size_limits() noexcept;

  // Returns whether all bytes that were passed to feed() have been parsed into complete replies.
  bool empty() const noexcept { return bytes_ == 0; }

  // Whether a reply has exceeded even the raised limit of bytes. A correct server can send such a reply.
  bool is_over_raised_limit() const noexcept { return byte_limit_ > max_bytes && bytes_ > byte_limit_; }

  // Why the reader is broken.
  const std::string& last_error() const noexcept { return last_error_; }

 private:
  friend struct ReplyBuilder;
  struct Free {
    void operator()(redisReader*) const noexcept;
  };
  std::unique_ptr<redisReader, Free> reader_;
  Reply root_;
  std::vector<std::vector<Reply>> spare_items_;  // arrays from recycle(), to be used for later replies
  std::size_t elements_{0}, bytes_{0};
  std::size_t element_limit_{max_elements}, byte_limit_{max_bytes};
  std::string last_error_;
};

}  // namespace redlease::inline v0::detail
