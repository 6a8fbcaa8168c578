#include "redlease/types.hpp"

#include <array>
#include <charconv>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/process_wide.hpp"
#include "redlease/detail/os/entropy.hpp"
#include "redlease/lease_info.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

void randomize(std::span<unsigned char> bytes) {
  if (const std::error_code error = read_entropy(bytes))
    throw std::system_error(error, "no owner token could be made: getentropy");
}

// Appends eight bytes to the text, as exactly 16 hexadecimal digits.
void append_as_hex(std::string& text, std::span<const unsigned char, 8> bytes) {
  std::uint64_t number = 0;
  for (const unsigned char byte : bytes) number = (number << 8) | byte;
  std::array<char, 16> digits{};
  const char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), number, 16).ptr;
  const auto count = static_cast<std::size_t>(end - digits.data());
  text.append(digits.size() - count, '0');  // to_chars writes no leading zeros
  text.append(digits.data(), count);
}

// The text with which all owner tokens of this process begin: 16 random hexadecimal digits and a dot.
struct ProcessId {
  ProcessId() {
    std::array<unsigned char, 8> bytes;
    randomize(bytes);
    append_as_hex(text, bytes);
    text += '.';
  }
  std::string text;
};

}  // namespace

LeaseKey::LeaseKey(std::string name, int) : name_(std::move(name)) {
  if (name_.empty()) throw std::invalid_argument("the name of a lease must not be empty");
  if (name_.size() > max_size) {
    throw std::invalid_argument(
        fmt::format("the name of a lease must have at most 512 bytes; this one has {}", name_.size()));
  }
  if (is_helper_name(name_)) {
    throw std::invalid_argument(fmt::format(
        "the name of a lease must not end in lease:meta, lease:queue, lease:seen, lease:once or .lease:write-record, "
        "which are helper keys of other leases: {}",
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
  // The random bytes of each token come fresh from the kernel. Random bytes that were kept in memory would be in every
  // copy of the process, such as the clones of a virtual machine's snapshot. Two copies would then get the same token,
  // and both hold the lease.
  std::array<unsigned char, 16> nonce;
  randomize(nonce);
  const std::string& process = process_wide<ProcessId>().text;
  std::string text;
  text.reserve(process.size() + 2 * nonce.size());
  text += process;
  append_as_hex(text, std::span(nonce).first<8>());
  append_as_hex(text, std::span(nonce).last<8>());
  return OwnerToken(std::move(text));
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

std::string_view to_string(Share::Kind kind) noexcept {
  switch (kind) {
    case Share::Kind::exclusive: return "exclusive";
    case Share::Kind::semaphore: return "semaphore";
    case Share::Kind::reader: return "reader";
  }
  return "?";
}

std::string_view to_string(LossCause cause) noexcept {
  switch (cause) {
    case LossCause::deadline: return "deadline";
    case LossCause::gone: return "gone";
    case LossCause::taken: return "taken";
    case LossCause::max_hold: return "max_hold";
    case LossCause::no_progress: return "no_progress";
    case LossCause::unknown_write: return "unknown_write";
  }
  return "?";
}

}  // namespace redlease::inline v0
