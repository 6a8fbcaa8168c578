#pragma once
// The syntax of server URLs. All of it is inline and without fmt, because the test kit links nothing of the library.
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/export.hpp"

namespace redlease::inline v0 {
namespace detail {

struct Scheme {
  enum class Target : std::uint8_t { host, unix_socket, sentinels, cluster };
  Target target;
  bool tls;
};

// Parses the part of a URL before "://". Returns nothing for an unknown scheme.
inline std::optional<Scheme> parse_scheme(std::string_view text) noexcept {
  if (text == "unix") return Scheme{Scheme::Target::unix_socket, /*tls=*/false};
  if (text == "tcp") return Scheme{Scheme::Target::host, /*tls=*/false};  // as redis-plus-plus writes it
  const std::string_view product = text.substr(0, text.find('+'));
  const std::string_view suffix = text.substr(product.size());
  const bool tls = product == "rediss" || product == "valkeys";
  if (!tls && product != "redis" && product != "valkey") return std::nullopt;
  if (suffix.empty()) return Scheme{Scheme::Target::host, tls};
  if (suffix == "+sentinel") return Scheme{Scheme::Target::sentinels, tls};
  if (suffix == "+cluster") return Scheme{Scheme::Target::cluster, tls};
  return std::nullopt;
}

struct HostAndPort {
  std::string_view host;  // an IPv6 address keeps its brackets
  std::optional<std::string_view> port;
};

inline HostAndPort split_host(std::string_view text) noexcept {
  const auto colon = text.find(':', text.starts_with('[') ? text.find(']') : 0);
  if (colon == text.npos) return {text, std::nullopt};
  return {text.substr(0, colon), text.substr(colon + 1)};
}

// The parts of `scheme://[user[:password]@]hosts[/path][?key=value&key=value]`. Each part is as written, and so still
// percent-encoded. parse_endpoint() gives the parts their meaning. The tool and the test kit use this type to add a
// password to a URL, to hide one, or to replace the host.
struct Url {
  // One `key=value` of the query.
  struct Parameter {
    std::string key;
    std::optional<std::string> value;  // has no value if the parameter has no `=`
  };
  std::string scheme;                   // "redis", "rediss+sentinel"
  std::string user;                     // empty if the URL names no user
  std::optional<std::string> password;  // has no value unless there is a `:` before the `@`
  std::string hosts;                    // "a:1,b:2"; empty for a unix socket
  std::string path;                     // with its leading '/'
  std::vector<Parameter> query;         // in the order of the URL

  // Splits a URL. Returns nothing if the text has no "://", and checks nothing else.
  static std::optional<Url> split(std::string_view text) {
    const auto take = [&text](std::size_t size, std::size_t separator) {
      std::string part(text.substr(0, size));
      text.remove_prefix(std::min(part.size() + separator, text.size()));
      return part;
    };
    const auto after = [](const std::string& part, char separator) {
      const auto at = part.find(separator);
      return at == part.npos ? std::nullopt : std::optional(part.substr(at + 1));
    };
    if (!text.contains("://")) return std::nullopt;
    Url url;
    url.scheme = take(text.find("://"), 3);
    if (const auto at = text.rfind('@', text.find('/')); at != text.npos) {
      const std::string login = take(at, 1);
      url.user = login.substr(0, login.find(':'));
      url.password = after(login, ':');
    }
    url.hosts = take(text.find_first_of("/?"), 0);
    url.path = take(text.find('?'), 0);
    if (text == "?") return url;  // some programs write the '?' even if they have no parameters
    while (!text.empty()) {
      text.remove_prefix(1);
      const std::string item = take(text.find('&'), 0);
      url.query.push_back({item.substr(0, item.find('=')), after(item, '=')});
    }
    return url;
  }

  // Whether there is a user or a password.
  bool has_login() const noexcept { return password || !user.empty(); }

  // Joins the parts.
  std::string str() const {
    std::string text = scheme + "://" + user;
    if (password) text.append(":").append(*password);
    text.append(has_login() ? "@" : "").append(hosts).append(path);
    for (const Parameter& parameter : query) {
      text.append(&parameter == query.data() ? "?" : "&").append(parameter.key);
      if (parameter.value) text.append("=").append(*parameter.value);
    }
    return text;
  }

  // Decodes the %xx of a part. Returns nothing if a '%' is not followed by two hexadecimal digits.
  static std::optional<std::string> decoded(std::string_view text) {
    std::string out;
    while (!text.empty()) {
      if (text.front() != '%') {
        out += text.front();
        text.remove_prefix(1);
        continue;
      }
      if (text.size() < 3) return std::nullopt;
      unsigned char byte = 0;
      const char* const end = text.data() + 3;
      const std::from_chars_result parsed = std::from_chars(text.data() + 1, end, byte, 16);
      if (parsed.ptr != end) return std::nullopt;
      out += static_cast<char>(byte);
      text.remove_prefix(3);
    }
    return out;
  }

  // Percent-encodes all but letters, digits and the characters in `keep`.
  static std::string encoded(std::string_view text, std::string_view keep = "-._~") {
    // RFC 3986 asks for upper case, which to_chars does not write, and public headers do not include fmt.
    constexpr std::string_view digits = "0123456789ABCDEF";
    std::string out;
    for (const char c : text) {
      const auto byte = static_cast<unsigned char>(c);
      const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
      const bool is_digit = c >= '0' && c <= '9';
      if (is_letter || is_digit || keep.contains(c)) {
        out += c;
      } else {
        out.append({'%', digits[byte / 16U], digits[byte % 16U]});
      }
    }
    return out;
  }

  // Removes the first URL from a list with commas between them, and returns it. A password may contain commas too, so a
  // comma ends the URL only if a known scheme and "://" follow it.
  static std::string_view take_first(std::string_view& list) noexcept {
    const auto begins_url = [](std::string_view text) {
      constexpr std::size_t longest_scheme = 32;  // a longer search would make a list of many hosts slow
      const auto end = text.substr(0, longest_scheme).find("://");
      return end != text.npos && parse_scheme(text.substr(0, end));
    };
    auto end = list.find(',');
    while (end != list.npos && !begins_url(list.substr(end + 1))) end = list.find(',', end + 1);
    const std::string_view url = list.substr(0, end);
    list.remove_prefix(end == list.npos ? list.size() : end + 1);
    return url;
  }
};

}  // namespace detail

/// Encodes a user name or a password so that it can be written into a URL. Every byte other than a letter, a digit or
/// one of `-._~` becomes `%XX`. Encode only that part, and not the whole URL:
///
///     Client redis{"redis://app:" + percent_encoded(password) + "@host"};
inline std::string percent_encoded(std::string_view text) { return detail::Url::encoded(text); }

}  // namespace redlease::inline v0
