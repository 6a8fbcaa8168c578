#include "redlease/detail/resp/resp.hpp"

#include <fmt/format.h>
#include <hiredis/read.h>

#include <algorithm>
#include <charconv>
#include <new>
#include <stdexcept>

#include "redlease/detail/base/printable.hpp"

namespace redlease::inline v0::detail {

namespace {

// Ten digits are enough for any size, since a server accepts no word of more than 512 MiB.
constexpr std::size_t max_digits = 10;
// The most bytes that RESP adds to a word: a type character, the size, and two line ends.
constexpr std::size_t max_framing_size = 1 + max_digits + 2 + 2;

// Writes the line that announces an array ("*3\r\n") or a word ("$5\r\n"), and returns the position after it.
char* put_resp_header(char* to, char type, std::size_t size) noexcept {
  *to++ = type;
  to = std::to_chars(to, to + max_digits, size).ptr;
  return std::copy_n("\r\n", 2, to);
}

// Writes one word of a command ("$4\r\nPING\r\n"), and returns the position after it.
char* put_word(char* to, std::string_view word) noexcept {
  to = put_resp_header(to, '$', word.size());
  to = std::ranges::copy(word, to).out;
  return std::copy_n("\r\n", 2, to);
}

// The most memory of an array that is kept for a later reply. Each element keeps the memory of all that it has ever
// held, so without a limit, replies of different shapes would add up for as long as their connection is open.
constexpr std::size_t max_reused_memory = std::size_t{64} * 1024;

std::size_t memory_of(const std::vector<Reply>& items) noexcept {
  std::size_t bytes = items.capacity() * sizeof(Reply);
  for (const Reply& item : items) {
    bytes += item.text.capacity();
    if (!item.items.empty()) bytes += memory_of(item.items);
  }
  return bytes;
}

}  // namespace

// The end is kept, because an error inside a script ends with its line. Each part is escaped again, since the cut may
// split a character.
std::string error_for_messages(std::string_view error) {
  constexpr std::size_t head = 1'200, tail = 200;
  std::string text = printable(error);
  if (text.size() <= head + tail) return text;
  const std::string_view whole = text;
  return fmt::format("{} … {}", printable(whole.substr(0, head)), printable(whole.substr(whole.size() - tail)));
}

void append_command_parts(std::string& frame, std::initializer_list<std::span<const std::string_view>> parts) {
  std::size_t count = 0, bytes = 0;
  for (const auto part : parts) {
    count += part.size();
    for (const std::string_view word : part) bytes += word.size();
  }
  // The buffer grows once, by the most that the command can need. What remains unused is cut off at the end.
  const std::size_t before = frame.size();
  frame.resize(before + bytes + (count + 1) * max_framing_size);
  char* to = put_resp_header(frame.data() + before, '*', count);
  for (const auto part : parts) {
    for (const std::string_view word : part) to = put_word(to, word);
  }
  frame.erase(static_cast<std::size_t>(to - frame.data()));
}

// hiredis calls these functions while it parses. They fill the reader's Reply in place. If they return null, hiredis
// stops with an error. This enforces the size limits: hiredis passes the element count to createArray before anything
// is allocated.
struct ReplyBuilder {
  // Returns the Reply to fill for this parsing task: the root, or an element of the parent array. Returns null if the
  // parent has no such element.
  static Reply* place(const redisReadTask* task) noexcept {
    auto* reader = static_cast<ReplyReader*>(task->privdata);
    if (task->parent == nullptr) {
      reader->elements_ = 0;
      return clean(&reader->root_);
    }
    auto* parent = static_cast<Reply*>(task->parent->obj);
    const auto index = static_cast<std::size_t>(task->idx);
    return index < parent->items.size() ? clean(&parent->items[index]) : nullptr;
  }

  static Reply* clean(Reply* reply) noexcept {
    reply->kind = Reply::Kind::nil;
    reply->integer = 0;
    reply->text.clear();
    reply->elements = 0;
    return reply;
  }

  static void* string(const redisReadTask* task, char* bytes, std::size_t size) noexcept {
    Reply* reply = place(task);
    if (reply == nullptr) return nullptr;
    switch (task->type) {
      case REDIS_REPLY_ERROR: reply->kind = Reply::Kind::error; break;
      case REDIS_REPLY_STATUS: reply->kind = Reply::Kind::status; break;
      case REDIS_REPLY_STRING: reply->kind = Reply::Kind::text; break;
      default: return nullptr;
    }
    reply->text.append(bytes, size);  // the text is empty here, and append() is faster than assign()
    // Many messages quote a server's error. It is prepared here, so that none of them can forget to do that.
    if (reply->is_error()) reply->text = error_for_messages(reply->text);
    return reply;
  }

  // Gives the outermost array of a reply the memory of an earlier one, unless that has grown too large.
  static void reuse_memory(ReplyReader& reader, std::vector<Reply>& items) noexcept {
    if (items.empty() && !reader.spare_items_.empty()) {
      items.swap(reader.spare_items_.back());
      reader.spare_items_.pop_back();
    }
    if (memory_of(items) > max_reused_memory) items = std::vector<Reply>();
  }

  // This is a template because hiredis 0.14 passes the count as an int, and 1.x as a size_t.
  template <class Count>
  static void* array(const redisReadTask* task, Count count) noexcept {
    auto* reader = static_cast<ReplyReader*>(task->privdata);
    Reply* reply = place(task);
    if (reply == nullptr || task->type != REDIS_REPLY_ARRAY) return nullptr;
    std::size_t depth = 1;
    for (const redisReadTask* t = task->parent; t != nullptr; t = t->parent) ++depth;
    const auto elements = static_cast<std::size_t>(count);
    if (depth > ReplyReader::max_depth || elements > reader->element_limit_ - reader->elements_) return nullptr;
    reader->elements_ += elements;
    reply->kind = Reply::Kind::array;
    reply->elements = elements;
    if (depth == 1) reuse_memory(*reader, reply->items);
    if (reply->items.size() < elements) reply->items.resize(elements);
    return reply;
  }

  static void* integer(const redisReadTask* task, long long value) noexcept {
    Reply* reply = place(task);
    if (reply == nullptr) return nullptr;
    reply->kind = Reply::Kind::integer;
    reply->integer = value;
    return reply;
  }

  // RESP2 has nil strings and nil arrays. A separate nil type is RESP3 and is refused.
  static void* nil(const redisReadTask* task) noexcept { return task->type == REDIS_REPLY_NIL ? nullptr : place(task); }

  static void free(void*) noexcept {}  // all replies belong to the ReplyReader

  // Returns the table of callbacks for hiredis. From version 1.0 on, it also has callbacks for RESP3 types. We do not
  // use RESP3, so our callbacks for those types only report an error. They must be set all the same: without a
  // callback, hiredis stores a small number as the parsed object, which we would use as a pointer.
  template <class Functions>
  static constexpr Functions table() noexcept {
    Functions f{};
    f.createString = &string;
    f.createArray = &array;
    f.createInteger = &integer;
    f.createNil = &nil;
    f.freeObject = &free;
    if constexpr (requires { f.createDouble; }) {
      f.createDouble = [](const redisReadTask*, double, char*, std::size_t) -> void* { return nullptr; };
      f.createBool = [](const redisReadTask*, int) -> void* { return nullptr; };
    }
    return f;
  }
};

void ReplyReader::Free::operator()(redisReader* reader) const noexcept { redisReaderFree(reader); }

ReplyReader::ReplyReader() {
  // Without constinit, the compiler could protect the initialization with a lock, which a fork could leave locked.
  static constinit auto functions = ReplyBuilder::table<redisReplyObjectFunctions>();
  reader_.reset(redisReaderCreateWithFunctions(&functions));
  if (!reader_) throw std::bad_alloc();
  // redisReader has another layout in hiredis 0.14 than in 1.x. If `fn` does not hold the pointer that we have just
  // passed, the linked library is of another version than the headers, and parsing would corrupt memory.
  if (reader_->fn != &functions) {
    throw std::runtime_error(
        "redlease was compiled with the headers of another hiredis than the one that is linked. Remove one of the two "
        "(one is often in /usr/local), and build redlease and this program again");
  }
  reader_->privdata = this;
  // Parse a dummy reply, so that hiredis allocates its buffer now. hiredis keeps a buffer of up to 16 KiB, so later
  // small replies need no allocation. That matters because Lease::renew promises to allocate nothing.
  feed("$2048\r\n" + std::string(2048, ' ') + "\r\n");
  next();
}

ReplyReader::~ReplyReader() = default;

void ReplyReader::recycle(Reply& reply) noexcept {
  reply.elements = 0;
  spare_items_.emplace_back().swap(reply.items);
}

void ReplyReader::restore_size_limits() noexcept {
  element_limit_ = max_elements;
  byte_limit_ = max_bytes;
  root_.elements = 0;
  if (root_.items.size() > 16) root_.items = std::vector<Reply>();
}

void ReplyReader::feed(std::string_view bytes) {
  if (!last_error_.empty()) return;
  bytes_ += bytes.size();
  if (bytes_ > byte_limit_) {
    last_error_ = fmt::format("a reply of more than {} MiB", byte_limit_ >> 20);
    return;
  }
  if (redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) == REDIS_OK) return;
  if (reader_->err == REDIS_ERR_OOM) throw std::bad_alloc();
  last_error_ = reader_->errstr;
}

ReplyReader::State ReplyReader::next() {
  if (!last_error_.empty()) return State::broken;
  void* reply = nullptr;
  if (redisReaderGetReply(reader_.get(), &reply) != REDIS_OK) {
    last_error_ = reader_->err == REDIS_ERR_OOM ? "a reply that is too large or of an unknown type" : reader_->errstr;
    return State::broken;
  }
  if (reply == nullptr) return State::needs_more;
  bytes_ = reader_->len - reader_->pos;
  return State::ready;
}

}  // namespace redlease::inline v0::detail
