// Fuzzes the parsing of what servers report about themselves and each other: the replies in the handshake, a sentinel's
// replies, a cluster's redirections and slot map, and INFO.
#include <algorithm>
#include <string>

#include "fuzz.hpp"
#include "redlease/detail/backend/quorum/quorum_nodes.hpp"
#include "redlease/detail/resp/connect.hpp"
#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/cluster/slots.hpp"
#include "redlease/detail/route/sentinel/sentinel_query.hpp"
#include "server.hpp"

using namespace redlease;
using namespace redlease::detail;
using fuzz::check;

namespace {

// Returns a fake server that answers each command with the next reply in `lines`, and closes the connection when they
// run out.
fuzz::FakeSystem::Server replying(std::string_view lines) {
  return [lines](std::string_view) mutable { return lines.empty() ? std::string() : fuzz::take_reply(lines); };
}

void shake_hands(std::string_view lines) {
  static const ServerConfig endpoint = [] {
    ServerConfig with_all = parse_server("redis://user:password@server/1");
    with_all.client_name = "name";
    return with_all;
  }();
  fuzz::FakeSystem system(replying(lines));
  const Cancellation cancellation = system.cancellation();
  Dialer dialer(system.loop(), endpoint);
  const Opened opened = system.loop().run([&] { return dialer.open(cancellation); });
  if (!opened.has_value())
    return check(opened.error().code && !opened.error().detail.empty(),
                 "a failure must have an error code and a message");
  const auto time = opened.value()->state().clock.upper_bound(system.now());
  check(!time || *time >= 0, "the estimate of a server's time must not be negative");
}

void ask_a_sentinel(std::string_view lines) {
  static const ServerConfig endpoint = parse_server("redis://sentinel");
  fuzz::FakeSystem system(replying(lines));
  const Cancellation cancellation = system.cancellation();
  Loop& loop = system.loop();
  const auto connection = loop.run([&] { return connect(loop, endpoint, cancellation); }).value();
  const auto reply = loop.run([&] { return query_sentinel(*connection, "primary", cancellation); });
  if (!reply.has_value()) return check(!reply.error().detail.empty(), "a failed sentinel query must have a message");
  check(!reply.value().host.empty() && reply.value().port != 0,
        "the primary that a sentinel reports must have a host and a port");
  const std::string bytes = fuzz::replies_in(lines);
  check(bytes.find(std::to_string(reply.value().port) + "\r\n") != bytes.npos,
        "the primary's port must appear literally in the sentinel's reply");
}

std::string address(const NodeAddress& node) { return node.host + ":" + std::to_string(node.port); }

void read_redirection(const std::string& text) {
  const auto redirection = redirection_in(text);
  if (!redirection) return;
  check(classify(text).proof == Proof::not_executed, "a redirected command must be classified as not executed", text);
  using Kind = Redirection::Kind;
  if (redirection->kind != Kind::moved && redirection->kind != Kind::ask) return;
  const std::string again = (redirection->kind == Kind::moved ? "MOVED " : "ASK ") + std::to_string(redirection->slot) +
                            " " + address(redirection->to);
  check(text == again || text.starts_with(again + " "),
        "a parsed redirection must have the slot and address of the reply", text);
}

void read_slots(const Reply& reply) {
  const auto map = slot_map(reply);
  if (!map) return;
  std::string again = "*" + std::to_string(map->ranges.size()) + "\r\n";
  for (const SlotRange& range : map->ranges) {
    check(range.first <= range.last && range.last < slot_count, "a slot range must be in order and end below 16384");
    again += "*3\r\n:" + std::to_string(range.first) + "\r\n:" + std::to_string(range.last) + "\r\n*2\r\n$" +
             std::to_string(range.primary.host.size()) + "\r\n" + range.primary.host +
             "\r\n:" + std::to_string(range.primary.port) + "\r\n";
  }
  ReplyReader reader;
  reader.feed(again);
  check(reader.next() == ReplyReader::State::ready, "a serialized slot map must be valid RESP", again);
  const auto same = slot_map(reader.reply());
  check(same && std::ranges::equal(same->ranges, map->ranges,
                                   [](const SlotRange& one, const SlotRange& other) {
                                     return one.first == other.first && one.last == other.last &&
                                            one.primary == other.primary;
                                   }),
        "a slot map must stay the same when serialized and parsed again", again);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const unsigned char* data, std::size_t size) {
  const std::string_view lines = fuzz::text_of(data, size);
  shake_hands(lines);
  ask_a_sentinel(lines);
  const auto first = fuzz::first_reply(lines);
  if (!first) return 0;
  const Reply& reply = *first;
  if (reply.is_error()) {
    read_redirection(reply.text);
    (void)advised({classify_refusal(reply.text), std::string(quotable(reply.text))}, reply.text);
  }
  if (reply.kind == Reply::Kind::text) {
    const NodeIdentity who = NodeIdentity::read(reply.text);
    check(who.uptime >= Millis(0), "a server's uptime must not be negative", reply.text);
  }
  read_slots(reply);
  return 0;
}
