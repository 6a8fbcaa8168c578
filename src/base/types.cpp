#include "redlease/types.hpp"

#include <array>
#include <span>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "../os/entropy.hpp"
#include "helper_names.hpp"
#include "process_wide.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

void randomize(std::span<unsigned char> bytes) {
  if (const std::error_code error = read_entropy(bytes))
    throw std::system_error(error, "no owner token could be made: getentropy");
}

struct ClientId {
  ClientId() { randomize(bytes); }
  std::array<unsigned char, 8> bytes{};
};

char* put_hex(char* to, std::span<const unsigned char> bytes) noexcept {
  constexpr std::string_view digits = "0123456789abcdef";
  for (const unsigned char byte : bytes) {
    *to++ = digits[byte >> 4];
    *to++ = digits[byte & 15];
  }
  return to;
}

}  // namespace

LeaseKey::LeaseKey(std::string name, int) : name_(std::move(name)) {
  if (name_.empty()) throw std::invalid_argument("the name of a lease must not be empty");
  if (name_.size() > max_size) {
    throw std::invalid_argument(
        fmt::format("the name of a lease must have at most 512 bytes; this one has {}", name_.size()));
  }
  if (is_helper_name(name_)) {
    throw std::invalid_argument(fmt::format(
        "the name of a lease must not end in lease:meta, lease:queue, lease:seen or lease:once, which are helper "
        "keys of other leases: {}",
        in_quotes(name_)));
  }
}

OwnerToken::OwnerToken(std::string value) : value_(std::move(value)) {
  if (value_.empty()) throw std::invalid_argument("an owner token must not be empty");
  if (value_.size() > max_size) {
    throw std::invalid_argument(
        fmt::format("an owner token must have at most 256 bytes; this one has {}", value_.size()));
  }
}

OwnerToken OwnerToken::generate() {
  std::array<unsigned char, 16> nonce;
  randomize(nonce);
  std::string value(2 * (sizeof(ClientId::bytes) + nonce.size()) + 1, '.');
  put_hex(put_hex(value.data(), process_wide<ClientId>().bytes) + 1, nonce);
  return OwnerToken(std::move(value));
}

std::string_view to_string(AcquireOutcome outcome) noexcept {
  switch (outcome) {
    case AcquireOutcome::acquired: return "acquired";
    case AcquireOutcome::busy: return "busy";
    case AcquireOutcome::unknown: return "unknown";
    case AcquireOutcome::unavailable: return "unavailable";
  }
  return "?";
}

std::string_view to_string(RenewOutcome outcome) noexcept {
  switch (outcome) {
    case RenewOutcome::renewed: return "renewed";
    case RenewOutcome::lost: return "lost";
    case RenewOutcome::unknown: return "unknown";
    case RenewOutcome::unavailable: return "unavailable";
  }
  return "?";
}

std::string_view to_string(ReleaseOutcome outcome) noexcept {
  switch (outcome) {
    case ReleaseOutcome::released: return "released";
    case ReleaseOutcome::not_held: return "not_held";
    case ReleaseOutcome::unknown: return "unknown";
    case ReleaseOutcome::unavailable: return "unavailable";
  }
  return "?";
}

std::string_view to_string(LossCause cause) noexcept {
  switch (cause) {
    case LossCause::deadline: return "deadline";
    case LossCause::gone: return "gone";
    case LossCause::taken: return "taken";
    case LossCause::max_hold: return "max_hold";
  }
  return "?";
}

}  // namespace redlease::inline v0
