#pragma once
// Checks that a script's reply belongs to its request. Replies are matched to requests by their order, so after one
// surplus reply, each later request would get a reply that is meant for an earlier one. Therefore a script's last
// argument is an ID, which its reply repeats as its last element. The Connection checks each such reply on its event
// loop.
#include <cstdint>
#include <string_view>

#include "redlease/detail/base/number.hpp"
#include "redlease/detail/resp/resp.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {

// Removes the ID from a script's reply. Returns false if the reply does not answer the request with this ID. An error
// reply has no ID, but an error that is matched to the wrong request can never be mistaken for a grant. So an error is
// rejected only if it clearly belongs to another command.
inline bool strip_request_id(Reply& reply, std::uint64_t id) noexcept {
  if (reply.is_error()) return may_answer_script(reply.text);
  if (reply.kind != Reply::Kind::array || reply.elements == 0) return false;
  --reply.elements;
  return number_in<std::uint64_t>(reply.items[reply.elements].text) == id;
}

}  // namespace redlease::inline v0::detail
