// Fuzzes ReplyReader, the parser of RESP. It must produce the same replies however the bytes are split into pieces. A
// reply must also stay the same if it is serialized and parsed again.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fuzz.hpp"
#include "redlease/detail/resp/resp.hpp"

using namespace redlease::detail;
using redlease::fuzz::check;

namespace {

using State = ReplyReader::State;

std::size_t count(const Reply& reply) {
  std::size_t all = reply.elements;
  for (std::size_t i = 0; i < reply.elements; ++i) all += count(reply.items[i]);
  return all;
}

// Appends the reply to `to` in RESP, as a server would send it.
void write(const Reply& reply, std::string& to) {
  const auto line = [&to](char sign, const std::string& text) { to.append(1, sign).append(text).append("\r\n"); };
  switch (reply.kind) {
    case Reply::Kind::nil: return line('$', "-1");
    case Reply::Kind::integer: return line(':', std::to_string(reply.integer));
    case Reply::Kind::status: return line('+', reply.text);
    case Reply::Kind::error: return line('-', reply.text);
    case Reply::Kind::text: line('$', std::to_string(reply.text.size())); return (void)to.append(reply.text + "\r\n");
    case Reply::Kind::array: line('*', std::to_string(reply.elements)); break;
  }
  for (std::size_t i = 0; i < reply.elements; ++i) write(reply.items[i], to);
}

struct Read {
  std::string replies;  // all the replies, serialized by write()
  bool broken{false};
  bool operator==(const Read&) const = default;
};

// Feeds `bytes` to a reader in pieces, whose sizes come from `size_of_next()`. With `fresh`, the reader is replaced
// after each reply, so that no state can carry over from one reply to the next.
template <class Sizes>
Read read(std::string_view bytes, Sizes size_of_next, bool fresh = false) {
  std::optional<ReplyReader> reader(std::in_place);
  Read all;
  while (!bytes.empty() && !all.broken) {
    const std::string_view piece = bytes.substr(0, size_of_next());
    bytes.remove_prefix(piece.size());
    reader->feed(piece);
    State state{};
    while ((state = reader->next()) == State::ready) {
      check(count(reader->reply()) <= ReplyReader::max_elements,
            "a reply must not have more than max_elements elements");
      write(reader->reply(), all.replies);
      if (fresh && reader->empty()) reader.emplace();
    }
    all.broken = state == State::broken;
    check(all.broken != reader->last_error().empty(),
          "a reader must have an error message if and only if it is broken");
  }
  return all;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const unsigned char* data, std::size_t size) {
  const std::string_view bytes = redlease::fuzz::text_of(data, size);
  const Read whole = read(bytes, [&] { return bytes.size(); });
  const auto one = [] { return 1; };
  check(read(bytes, one, true) == whole, "feeding the input byte by byte must give the same replies", whole.replies);
  unsigned random = static_cast<unsigned>(size);
  const auto some = [&random] { return 1 + (random = random * 1'103'515'245U + 12'345U) / 65'536U % 40; };
  check(read(bytes, some) == whole, "feeding the input in random pieces must give the same replies", whole.replies);

  const Read again = read(whole.replies, [&] { return whole.replies.size(); });
  check(again == Read{whole.replies}, "replies must stay the same when serialized and parsed again", whole.replies);

  // A command is an array of bulk strings, so the reader can also check what append_command() writes.
  std::vector<std::string_view> words;
  for (std::string_view rest = bytes; !rest.empty() && words.size() < 100;) {
    words.push_back(redlease::fuzz::take_line(rest));
  }
  std::string frame;
  append_command(frame, words);
  ReplyReader reader;
  reader.feed(frame);
  check(reader.next() == State::ready && reader.empty(), "an encoded command must parse as exactly one value", frame);
  const Reply& read_back = reader.reply();
  check(read_back.elements == words.size() &&
            std::equal(words.begin(), words.end(), read_back.items.begin(),
                       [](std::string_view word, const Reply& item) { return word == item.text; }),
        "an encoded command must parse back to the same words", frame);
  return 0;
}
