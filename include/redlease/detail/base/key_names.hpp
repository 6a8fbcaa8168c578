#pragma once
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

// Writes the common beginning of a lease's helper keys to `to`, and returns its end. They are in the same cluster slot
// as the lease. There are two forms, which differ in the byte before the suffix: with one form, the leases `x` and
// `x:{x}` would share their helper keys.
inline char* put_helper_stem(char* to, std::string_view key) noexcept {
  to = put(to, key);
  *to++ = ':';
  if (has_hash_tag(key)) return to;
  *to++ = '{';
  to = put(to, key);
  *to++ = '}';
  return to;
}

constexpr std::size_t helper_name_room(std::size_t key_size) noexcept { return 2 * key_size + 3 + queue_suffix.size(); }

inline std::string helper_name(std::string_view key, std::string_view suffix) {
  std::string name(helper_name_room(key.size()), '\0');
  name.resize(static_cast<std::size_t>(put(put_helper_stem(name.data(), key), suffix) - name.data()));
  return name;
}

// The names of all helper keys. Allocates only if the key is longer than a LeaseKey can be.
class HelperNames {
 public:
  explicit HelperNames(std::string_view key) {
    char* to = text_.data();
    if (3 * helper_name_room(key.size()) > text_.size()) {
      more_.resize(3 * helper_name_room(key.size()));
      to = more_.data();
    }
    const std::string_view stem(to, put_helper_stem(to, key));
    const auto name = [&](std::string_view suffix) {
      char* const from = to;
      to = put(from == stem.data() ? from + stem.size() : put(from, stem), suffix);
      return std::string_view(from, to);
    };
    meta_ = name(meta_suffix);
    queue_ = name(queue_suffix);
    seen_ = name(seen_suffix);
  }
  HelperNames(const HelperNames&) = delete;
  HelperNames& operator=(const HelperNames&) = delete;

  std::string_view meta() const noexcept { return meta_; }
  std::string_view queue() const noexcept { return queue_; }
  std::string_view seen() const noexcept { return seen_; }

 private:
  std::array<char, 3 * helper_name_room(LeaseKey::max_size)> text_;  // not initialized, to save time at every release
  std::string more_;
  std::string_view meta_, queue_, seen_;
};

}  // namespace redlease::inline v0::detail
