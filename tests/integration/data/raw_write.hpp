#pragma once
// Lets a test send the request of a write itself, as late and as often as a faulty network could deliver it.
#include <chrono>
#include <string>
#include <vector>

#include "data_fixture.hpp"
#include "redlease/detail/backend/redis/guarded_scripts.hpp"
#include "redlease/detail/data/checked_commands.hpp"
#include "redlease/detail/data/held_leases.hpp"

namespace redlease::testing_support {

struct RawWrite {
  // The deadline is in ten minutes by this host's clock.
  template <class Holder>
  RawWrite(const Holder& holder, const Commands& commands) {
    const detail::HeldLeases leases = detail::HeldLeases::of(holder).value();
    const detail::CheckedCommands checked(leases.core(), {.is_write = true}, leases.for_request(), commands);
    const auto now = std::chrono::floor<Millis>(std::chrono::system_clock::now().time_since_epoch());
    detail::GuardedWrite write{.deadline = now + 10min};
    detail::GuardedRequest request = checked.request();
    request.write = &write;
    record = request.own_key;

    std::string bytes;
    detail::ConnectionState connection;
    detail::Encoder out{.output = bytes, .connection = connection, .by_text = true};
    detail::encode_guarded(out, request, /*retention=*/{});
    RawReader reader;
    reader.feed(bytes);
    const RawReply command = reader.next().value();
    for (const RawReply& word : command.elements) words.push_back(word.text);
  }

  std::vector<std::string> words;
  std::string record;  // the key of its record
};

// Returns the replies of a write that is done, as in "[1, OK]". Otherwise it returns the first word of its outcome or
// error.
inline std::string summary_of(RawReply reply) {
  if (reply.kind != RawReply::Kind::array) return reply.text.substr(0, reply.text.find(' '));
  if (reply.elements.at(0).text != "done") return reply.elements.at(0).text;
  reply.elements.erase(reply.elements.begin(), reply.elements.begin() + 2);
  reply.elements.pop_back();
  return to_string(reply);
}

}  // namespace redlease::testing_support
