#include "scripted_server.hpp"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <stdexcept>

namespace redlease::inline v0 {

namespace {

std::string to_bytes(const RawReply& reply) {
  switch (reply.kind) {
    case RawReply::Kind::nil: return "$-1\r\n";
    case RawReply::Kind::status: return "+" + reply.text + "\r\n";
    case RawReply::Kind::error: return "-" + reply.text + "\r\n";
    case RawReply::Kind::integer: return ":" + std::to_string(reply.integer) + "\r\n";
    case RawReply::Kind::text: return bulk_string(reply.text);
    case RawReply::Kind::array: break;
  }
  std::string bytes = "*" + std::to_string(reply.elements.size()) + "\r\n";
  for (const RawReply& element : reply.elements) bytes += to_bytes(element);
  return bytes;
}

// The library's scripts take a request ID as their last argument. The ad hoc scripts of `redlease doctor` do not.
bool has_request_id(const ScriptedServer::Command& command) {
  return command[0] == "EVALSHA" || (command[0] == "EVAL" && command[1].find("request_id") != std::string::npos);
}

// A real script returns its request ID as the last element of its result, so the fake reply must do the same.
void add_request_id(RawReply& reply, const std::string& id) {
  if (reply.kind == RawReply::Kind::array) reply.elements.push_back({RawReply::Kind::text, 0, id, {}});
}

// Returns `bytes` with the request ID added to each script's result. `ids` has one entry for each command that has no
// reply yet, and the entry is empty if the command is not a script. If `bytes` does not consist of complete, valid
// replies, it is returned unchanged.
std::string with_request_ids(std::string_view bytes, std::deque<std::string>& ids) try {
  // A test may send an array header that announces billions of elements. hiredis would spend minutes on it.
  std::size_t elements = 0;
  if (bytes.starts_with('*')) std::from_chars(bytes.data() + 1, bytes.data() + bytes.size(), elements);
  if (elements > bytes.size()) return std::string(bytes);

  RawReader reader;
  reader.feed(bytes);
  std::string plain, with_ids;
  while (std::optional<RawReply> reply = reader.next()) {
    plain += to_bytes(*reply);
    if (!ids.empty()) {
      if (!ids.front().empty()) add_request_id(*reply, ids.front());
      ids.pop_front();
    }
    with_ids += to_bytes(*reply);
  }
  return plain == bytes ? with_ids : std::string(bytes);
} catch (const std::runtime_error&) {
  return std::string(bytes);
}

}  // namespace

std::string relayed(const ScriptedServer::Command& command, RawReply reply) {
  // The ScriptedServer is going to add the request's ID again.
  if (has_request_id(command) && !reply.elements.empty()) reply.elements.pop_back();
  return to_bytes(reply);
}

ScriptedServer::ScriptedServer(Script script) : script_(std::move(script)) {
  address_.port = free_port();
  listener_ = listen_at(address_);
  loop_.start(
      [this](std::vector<pollfd>& sockets) {
        sockets.push_back({listener_.get(), POLLIN, 0});
        for (const Peer& peer : peers_) sockets.push_back({peer.fd.get(), POLLIN, 0});
        return detail::TestTime::max();
      },
      [this] { handle(); });
}

ScriptedServer::~ScriptedServer() { loop_.stop(); }

void ScriptedServer::handle() {
  while (TestFd fd = accept_from(listener_)) {
    peers_.push_back({std::move(fd), {}});
    ++connections_;
  }
  for (Peer& peer : peers_) serve(peer);
  std::erase_if(peers_, [](const Peer& peer) { return peer.gone; });
}

void ScriptedServer::serve(Peer& peer) {
  std::array<char, 16384> bytes;
  while (!peer.gone) {
    const ssize_t n = ::recv(peer.fd.get(), bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return;
    peer.gone = n <= 0;
    if (peer.gone) return;
    try {
      peer.reader.feed({bytes.data(), static_cast<std::size_t>(n)});
      while (const auto request = peer.gone ? std::nullopt : peer.reader.next()) {
        Command command;
        for (const RawReply& element : request->elements) command.push_back(element.text);
        reply(peer, command);
      }
    } catch (const std::runtime_error&) {
      peer.gone = true;  // the client sent invalid RESP, or has disconnected
    }
  }
}

void ScriptedServer::reply(Peer& peer, const Command& command) {
  commands_.push_back(command);
  const std::string reply = script_(command);
  std::string_view bytes = reply;
  if (bytes.ends_with(hang_up)) {
    peer.gone = true;
    bytes.remove_suffix(hang_up.size());
  }
  peer.request_ids.push_back(has_request_id(command) ? command.back() : "");
  send_all(peer.fd, with_request_ids(bytes, peer.request_ids));
}

std::vector<ScriptedServer::Command> ScriptedServer::commands() const {
  std::vector<Command> result;
  loop_.run([&] { result = commands_; });
  return result;
}

std::size_t ScriptedServer::connections() const {
  std::size_t result = 0;
  loop_.run([&] { result = connections_; });
  return result;
}

}  // namespace redlease::inline v0
