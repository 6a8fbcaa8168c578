#include "cli/process/process_groups.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <optional>

#include "cli/process/process_table.hpp"

namespace redlease::cli {

ProcessGroups::ProcessGroups(std::string_view mark, pid_t spared) noexcept
    : mark_(mark), spared_(spared), session_(::getsid(0)) {}

bool ProcessGroups::contains(pid_t group) const noexcept {
  return std::count(groups_.data(), groups_.data() + size_, group) > 0;
}

void ProcessGroups::add(pid_t group) noexcept {
  // kill() would take the groups 0 and 1 for our own group and for all processes.
  if (group <= 1 || group == spared_ || size_ == groups_.size() || contains(group)) return;
  groups_[size_++] = group;
}

void ProcessGroups::forget_ended() noexcept {
  const auto has_ended = [](pid_t group) { return ::kill(-group, 0) != 0 && errno == ESRCH; };
  size_ = static_cast<std::size_t>(std::remove_if(groups_.data(), groups_.data() + size_, has_ended) - groups_.data());
}

bool ProcessGroups::belongs(pid_t id) const noexcept {
  const pid_t session = ::getsid(id);
  const bool is_in_our_session = session == session_;
  // A session has the ID of its first group. One that the command has started has no other members than the command's.
  if (!is_in_our_session && contains(session)) return true;
  if (!is_in_our_session && session != id) return false;
  const std::optional<Process> process = read_process(id);
  if (!process) return false;
  const bool is_child = process->parent > 0 && contains(::getpgid(process->parent));
  if (is_in_our_session) return is_child || has_in_environment(*process, mark_);
  // An orphan in another session is a daemon, which may run on.
  return is_child && process->leads_session() && !read_process(process->parent).value_or(Process{}).is_tool();
}

void ProcessGroups::search() noexcept {
  forget_ended();
  // A child can have a lower ID than its parent, and is then found only in the next pass.
  for (bool has_grown = true; has_grown;) {
    const std::size_t before = size_;
    ProcessIds ids;
    while (const pid_t id = ids.next()) {
      const pid_t group = ::getpgid(id);
      if (!contains(group) && belongs(id)) add(group);
    }
    has_grown = size_ > before;
  }
}

void ProcessGroups::signal(int number) const noexcept {
  for (std::size_t i = size_; i > 0; --i) ::kill(-groups_[i - 1], number);
}

}  // namespace redlease::cli
