#include "redlease/detail/route/cluster/slots.hpp"

#include <array>

#include <fmt/format.h>
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/base/printable.hpp"

namespace redlease::inline v0::detail {

namespace {

// The lookup table for CRC-16/XMODEM, the checksum with which a cluster maps keys to slots.
constexpr std::array<std::uint16_t, 256> crc_table = [] {
  std::array<std::uint16_t, 256> table{};
  for (unsigned i = 0; i < table.size(); ++i) {
    unsigned crc = i << 8;
    for (int bit = 0; bit < 8; ++bit) {
      const bool has_top_bit = (crc & 0x8000U) != 0;
      crc <<= 1;
      if (has_top_bit) crc ^= 0x1021U;
    }
    table[i] = static_cast<std::uint16_t>(crc);
  }
  return table;
}();

std::optional<std::uint16_t> number_up_to(long long value, long long maximum) noexcept {
  if (value < 0 || value > maximum) return std::nullopt;
  return static_cast<std::uint16_t>(value);
}

// Parses a decimal number from 0 to `maximum`. Returns nothing if the text has anything else, or leading zeros.
std::optional<std::uint16_t> number_up_to(std::string_view digits, std::uint16_t maximum) noexcept {
  const auto value = number_in<std::uint16_t>(digits);
  if (!value || *value > maximum || (digits.size() > 1 && digits.starts_with('0'))) return std::nullopt;
  return value;
}

// Parses "host:port". The host may be empty, or an IPv6 address with colons of its own.
std::optional<NodeAddress> address_in(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == text.npos) return std::nullopt;
  const auto port = number_up_to(text.substr(colon + 1), 65'535);
  if (!port) return std::nullopt;
  return NodeAddress{std::string(text.substr(0, colon)), *port};
}

// CLUSTER SLOTS lists a node as an array that begins with its host, its port and its ID. If the array is malformed, the
// returned address is not usable(). The host and the ID appear in errors, so they are escaped, which changes no valid
// one.
NodeAddress listed_address(const Reply& node) {
  if (node.elements < 2) return {};
  return {printable(node.items[0].text), number_up_to(node.items[1].integer, 65'535).value_or(0)};
}

std::string listed_id(const Reply& node) { return node.elements < 3 ? std::string() : printable(node.items[2].text); }

}  // namespace

std::string_view hashed_part(std::string_view key) noexcept {
  if (!has_hash_tag(key)) return key;
  const auto open = key.find('{');
  return key.substr(open + 1, key.find('}', open) - open - 1);
}

std::uint16_t slot_of(std::string_view key) noexcept {
  unsigned crc = 0;
  for (const char c : hashed_part(key)) {
    const unsigned index = ((crc >> 8) ^ static_cast<unsigned char>(c)) & 0xffU;
    crc = ((crc << 8) & 0xffffU) ^ crc_table[index];
  }
  return static_cast<std::uint16_t>(crc % slot_count);
}

bool fits_one_slot(std::string_view lease_key) {
  // If the lease's key has no braces, the names of its helper keys contain it as "{key}". A cluster hashes only the
  // part in braces, so all of them get the same slot.
  if (lease_key.find_first_of("{}") == lease_key.npos) return true;
  return hashed_part(helper_name(lease_key, meta_suffix)) == hashed_part(lease_key);
}

Error no_address(std::string_view node_id) {
  return {
      Errc::connect_failed,
      fmt::format("the cluster lists no address for its primary {}; nothing was sent. If that node restarted without "
                  "its cluster-config-file (nodes.conf), run CLUSTER FAILOVER FORCE at its replica, and keep the file "
                  "on a persistent disk. Otherwise check its cluster-announce-port and cluster-announce-hostname",
                  node_id)};
}

std::optional<SlotMap> slot_map(const Reply& reply) {
  if (reply.kind != Reply::Kind::array) return std::nullopt;
  SlotMap map;
  for (std::size_t i = 0; i < reply.elements; ++i) {
    // Each range is an array of the first slot, the last slot, the primary, and then its replicas.
    const Reply& range = reply.items[i];
    if (range.kind != Reply::Kind::array || range.elements < 3) return std::nullopt;
    const auto first = number_up_to(range.items[0].integer, slot_count - 1);
    const auto last = number_up_to(range.items[1].integer, slot_count - 1);
    if (!first || !last || *first > *last) return std::nullopt;
    map.ranges.push_back({*first, *last, listed_address(range.items[2]), listed_id(range.items[2])});
    for (std::size_t k = 2; k < range.elements; ++k) {
      std::string id = listed_id(range.items[k]);
      if (!id.empty()) map.nodes.try_emplace(std::move(id), listed_address(range.items[k]));
    }
  }
  return map;
}

std::optional<Redirection> redirection_in(std::string_view error_text) {
  using Kind = Redirection::Kind;
  const std::string_view word = take_word(error_text);
  if (word == "TRYAGAIN") return Redirection{Kind::try_again};
  if (word == "CLUSTERDOWN") return Redirection{Kind::down};
  if (word != "MOVED" && word != "ASK") return std::nullopt;
  const auto slot = number_up_to(take_word(error_text), slot_count - 1);
  auto to = address_in(take_word(error_text));
  if (!slot || !to) return std::nullopt;
  if (!to->usable()) return Redirection{Kind::down};
  return Redirection{word == "MOVED" ? Kind::moved : Kind::ask, *slot, *std::move(to)};
}

}  // namespace redlease::inline v0::detail
