#include "cli/process/process_table.hpp"

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstring>

namespace redlease::cli {
namespace {

// Opens a file such as "/stat" in the process's folder.
int open_in_proc(pid_t id, std::string_view file) noexcept {
  std::array<char, 40> path{"/proc/"};
  char* const end = std::to_chars(path.data() + 6, path.data() + 20, id).ptr;
  std::ranges::copy(file, end);
  return ::open(path.data(), O_RDONLY | O_CLOEXEC);
}

std::string_view bytes_read(const char* buffer, ssize_t size) noexcept {
  return {buffer, static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
}

// Removes the first word from the text, and returns its value, or 0 if it is not a number.
pid_t take_id(std::string_view& text) noexcept {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  pid_t id = 0;
  std::from_chars(word.data(), word.data() + word.size(), id);
  return id;
}

// Although /proc lists only the main threads, it has a folder for every thread.
std::optional<Process> read_thread(pid_t id) noexcept {
  const int file = open_in_proc(id, "/stat");
  if (file < 0) return std::nullopt;
  std::array<char, 256> buffer;
  std::string_view text = bytes_read(buffer.data(), ::read(file, buffer.data(), buffer.size()));
  ::close(file);
  // The file begins with "pid (name) state parent group session", and the name may itself contain parentheses.
  const std::size_t name_begin = text.find('(') + 1, name_end = text.rfind(')');
  if (name_begin == 0 || name_end == text.npos || name_end + 4 > text.size()) return std::nullopt;
  Process process{.id = id, .thread = id, .state = text[name_end + 2]};
  text.copy(process.name.data(), std::min(name_end - name_begin, process.name.size() - 1), name_begin);
  text.remove_prefix(name_end + 4);
  process.parent = take_id(text);
  process.group = take_id(text);
  process.session = take_id(text);
  return process;
}

}  // namespace

std::optional<Process> read_process(pid_t id) noexcept {
  std::optional<Process> process = read_thread(id);
  if (!process || process->state != 'Z') return process;
  // If only the main thread has exited, /proc shows a zombie without an environment, although other threads still run.
  ProcessIds threads(*process);
  while (const pid_t thread = threads.next()) {
    const std::optional<Process> other = read_thread(thread);
    if (!other || other->state == 'Z' || other->state == 'X') continue;
    process->thread = thread;
    process->state = other->state;
    break;
  }
  return process;
}

bool has_in_environment(const Process& process, std::string_view text) noexcept {
  const int file = open_in_proc(process.thread, "/environ");
  if (file < 0) return false;
  std::array<char, 8'192> buffer;
  bool found = false;
  // The pieces overlap, because the text may lie across the end of one.
  for (off_t offset = 0; !found; offset += static_cast<off_t>(buffer.size() - text.size())) {
    const std::string_view piece = bytes_read(buffer.data(), ::pread(file, buffer.data(), buffer.size(), offset));
    found = piece.contains(text);
    if (piece.size() < buffer.size()) break;
  }
  ::close(file);
  return found;
}

ProcessIds::ProcessIds() noexcept {
  // After `unshare --pid`, /proc may list the IDs of another namespace, which would refer to the wrong processes here.
  std::string_view self = bytes_read(entries_.data(), ::readlink("/proc/self", entries_.data(), entries_.size()));
  if (take_id(self) == ::getpid()) folder_ = ::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

ProcessIds::ProcessIds(const Process& process) noexcept : folder_(open_in_proc(process.id, "/task")) {}

ProcessIds::~ProcessIds() {
  if (folder_ >= 0) ::close(folder_);
}

// opendir() allocates memory, so this reads the kernel's entries itself. They have the layout of a 64-bit dirent.
pid_t ProcessIds::next() noexcept {
  constexpr std::size_t length_offset = 16, name_offset = 19;
  for (;;) {
    if (position_ == size_) {
      const long size = ::syscall(SYS_getdents64, folder_, entries_.data(), entries_.size());
      if (size <= 0) return 0;
      size_ = static_cast<std::size_t>(size);
      position_ = 0;
    }
    const char* const entry = entries_.data() + position_;
    unsigned short length = 0;
    std::memcpy(&length, entry + length_offset, sizeof length);
    position_ += length;
    std::string_view name(entry + name_offset);
    if (const pid_t id = take_id(name)) return id;
  }
}

}  // namespace redlease::cli
