#pragma once
// Builds the names of the helper keys, which the server stores beside the key of a lease. For example, the waiters for
// the lease `job` are in `job:{job}lease:queue`. The backends pass these names to their scripts, and the tool uses them
// too. There is no shared state, so any thread may call these functions.
#include <array>
#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// Whether the key has a hash tag: some text between its first '{' and the next '}'. Redis Cluster then hashes only
// that.
constexpr bool has_hash_tag(std::string_view key) noexcept {
  const auto open = key.find('{');
  if (open == std::string_view::npos) return false;
  const auto close = key.find('}', open + 1);
  return close != std::string_view::npos && close > open + 1;
}

inline char* put(char* to, std::string_view text) noexcept {
  std::memcpy(to, text.data(), text.size());
  return to + text.size();
}

// A lease has helper keys, such as its queue, whose names all begin alike. This writes that prefix to `to`, and returns
// the position after it. The prefix is `KEY:{KEY}`, or only `KEY:` if the key has a hash tag, so that the helper keys
// are in the same cluster slot as the lease. The two forms end in different characters on purpose: otherwise the leases
// `x` and `x:{x}` would share their helper keys.
inline char* put_helper_stem(char* to, std::string_view key) noexcept {
  to = put(to, key);
  *to++ = ':';
  if (has_hash_tag(key)) return to;
  *to++ = '{';
  to = put(to, key);
  *to++ = '}';
  return to;
}

// Returns the most bytes that the name of a helper key can have: the key twice, ":{}", and the longest suffix of
// those in HelperNames.
constexpr std::size_t max_helper_name_size(std::size_t key_size) noexcept {
  return 2 * key_size + 3 + queue_suffix.size();
}

inline std::string helper_name(std::string_view key, std::string_view suffix) {
  std::string name(max_helper_name_size(key.size()) + suffix.size(), '\0');
  char* const stem_end = put_helper_stem(name.data(), key);
  const char* const end = put(stem_end, suffix);
  name.resize(static_cast<std::size_t>(end - name.data()));
  return name;
}

// Holds the names of a lease's helper keys `meta` (the last grant), `queue` (the waiters) and `seen` (which tells
// whether each waiter is still alive). It allocates only if the key is longer than a LeaseKey can be.
class HelperNames {
 public:
  explicit HelperNames(std::string_view key) {
    char* to = text_.data();
    if (3 * max_helper_name_size(key.size()) > text_.size()) {
      more_.resize(3 * max_helper_name_size(key.size()));
      to = more_.data();
    }
    const std::string_view stem(to, put_helper_stem(to, key));
    to = put(to + stem.size(), meta_suffix);
    meta_ = std::string_view(stem.data(), stem.size() + meta_suffix.size());
    const auto name = [&](std::string_view suffix) {
      char* const from = to;
      to = put(to, stem);
      to = put(to, suffix);
      return std::string_view(from, to);
    };
    queue_ = name(queue_suffix);
    seen_ = name(seen_suffix);
  }
  HelperNames(const HelperNames&) = delete;
  HelperNames& operator=(const HelperNames&) = delete;

  std::string_view meta() const noexcept { return meta_; }
  std::string_view queue() const noexcept { return queue_; }
  std::string_view seen() const noexcept { return seen_; }

 private:
  // This buffer is not initialized, because clearing some kilobytes would slow down every request.
  std::array<char, 3 * max_helper_name_size(LeaseKey::max_size)> text_;
  std::string more_;  // used instead of text_ if the names do not fit there
  std::string_view meta_, queue_, seen_;
};

}  // namespace redlease::inline v0::detail
