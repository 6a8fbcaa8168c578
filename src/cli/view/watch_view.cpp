#include "cli/view/watch_view.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/base/glob.hpp"
#include "cli/base/output.hpp"
#include "cli/base/table.hpp"
#include "cli/leases/follower.hpp"
#include "cli/leases/holders.hpp"
#include "cli/view/lease_json.hpp"
#include "cli/view/lease_table.hpp"
#include "cli/view/live_screen.hpp"

namespace redlease::cli {
namespace {

std::string sentence(const std::string& key, const Change& change) {
  const LeaseInfo::Holder& holder = change.holder;
  const std::string who = holder_name(holder) + share_tag(holder.share, holder.slot);
  const std::string fence =
      own_fence(holder) == FencingToken{} ? "" : fmt::format(", fence {}", static_cast<std::uint64_t>(holder.fence));
  const std::string name = printable(key);
  if (change.may_be_data)
    return name +
           " may be data: its value is not a redlease token, and it never expires. Find out which program writes it";
  switch (change.kind) {
    case ChangeKind::held: return fmt::format("{} held by {}{}", name, who, fence);
    case ChangeKind::acquired: return fmt::format("{} acquired by {}{}", name, who, fence);
    case ChangeKind::released: return fmt::format("{} released by {}", name, who);
    case ChangeKind::expired: return fmt::format("{} lost by {}: it expired", name, who);
    case ChangeKind::handed_over:
      return fmt::format("{} handed over from {} to {}{}", name, holder_name(*change.before), who, fence);
    case ChangeKind::closed: return fmt::format("{} closed for a few seconds, {}", name, closed_because);
    case ChangeKind::waiting: break;
  }
  return fmt::format("{} waiters {}", name, change.waiters);
}

class Lines : public View {
 public:
  explicit Lines(const Context& context) : context_(context) {}

  void changed(const std::string& key, const Change& change) override {
    if (!context_.json()) {
      print(fmt::format("{} {}\n", utc_now(), sentence(key, change)));
      return;
    }
    const LeaseInfo::Holder& holder = change.holder;
    Json line{{"at", utc_now()}, {"event", name_of(change.kind)}, {"key", key}};
    line["holder"] = holder.holder;
    line["label"] = holder.label;
    line["fence"] = static_cast<std::uint64_t>(holder.fence);
    line["waiters"] = change.waiters;
    line.update(share_json(holder.share, holder.slot));
    if (change.before) line["from"] = change.before->holder;
    print_json(line, one_line);
  }

  void show_error(const std::string& text) override {
    const bool fails_now = !text.empty();
    if (fails_now == failing_) return;
    failing_ = fails_now;
    if (context_.json()) {
      Json line{{"at", utc_now()}, {"event", failing_ ? "unavailable" : "back"}};
      if (failing_) line["message"] = text;
      print_json(line, one_line);
      return;
    }
    print(fmt::format("{} {}\n", utc_now(),
                      failing_ ? printable(text) + "; retrying" : context_.server() + " is reachable again"));
  }

  void round(const std::map<std::string, LeaseInfo>&) override {}

  bool idle() override {
    // Check whether the reader has closed stdout, so that `watch` ends even if it has nothing to print. A closed pipe
    // reports POLLERR, and a closed socket POLLHUP.
    pollfd out{STDOUT_FILENO, 0, 0};
    if (::poll(&out, 1, 0) <= 0) return true;
    return (out.revents & (POLLERR | POLLHUP)) == 0;
  }

 private:
  const Context& context_;
  bool failing_{false};
};

class LiveTable : public View {
 public:
  LiveTable(const Context& context, const std::string& pattern, std::stop_source quit)
      : screen_(STDOUT_FILENO),
        title_(fmt::format("{} at {}", printable(context.prefix() + pattern), context.server())),
        scans_(!glob_literal(pattern)) {
    live_.emplace(std::move(quit));
  }
  ~LiveTable() override {
    live_.reset();
    std::string text;
    // Print the final table on the normal screen. Leave one row for the shell's prompt, so that the most important
    // rows, at the top, do not scroll away.
    const auto height = static_cast<std::size_t>(std::max(screen_.rows() - 1, 1));
    for (const std::string& line : lines(height)) text += line + "\n";
    try {
      print(text);
    } catch (const Failure&) {
      // The terminal has been closed, so there is nowhere to report the error.
    }
  }

  void changed(const std::string&, const Change&) override {}
  void show_error(const std::string& text) override {
    last_error_ = printable(text);
    if (!text.empty()) draw();
  }
  void round(const std::map<std::string, LeaseInfo>& leases) override {
    const auto before = std::exchange(leases_, leases);
    carry_ages_forward(before);
    draw();
  }
  bool idle() override {
    if (screen_.columns() != columns_ || screen_.rows() != rows_) draw();
    return true;
  }

 private:
  // Each lease is read at a slightly different moment, so leases of nearly the same age would swap rows in every round.
  // To keep the rows still, a grant's age is taken from the server only once, and then all ages advance together.
  void carry_ages_forward(const std::map<std::string, LeaseInfo>& before) {
    const Millis now = std::chrono::floor<Millis>(LeaseClock::now().time_since_epoch());
    const Millis elapsed = now - std::exchange(last_round_, now);
    for (auto& [key, info] : leases_) {
      const auto known = before.find(key);
      if (known == before.end() || !is_ours(known->second) || !is_ours(info)) continue;
      const LeaseInfo::Holder& earlier = known->second.holders.front();
      LeaseInfo::Holder& holder = info.holders.front();
      if (holder.fence == earlier.fence) holder.held_for = *earlier.held_for + elapsed;
    }
  }

  void draw() {
    columns_ = screen_.columns();
    rows_ = screen_.rows();
    LiveScreen::draw(lines(static_cast<std::size_t>(rows_)));
  }

  std::vector<std::string> lines(std::size_t height) const {
    const auto width = static_cast<std::size_t>(screen_.columns());
    std::vector<std::string> out{fitted(fmt::format("{}  {}  {}", lease_totals(leases_), utc_now(), title_), width)};
    if (!last_error_.empty()) out.push_back(screen_.tinted(Tint::bad, fitted(last_error_ + "; retrying", width)));
    out.emplace_back();
    const std::size_t other_lines = out.size() + (scans_ ? 1 : 0);
    const std::size_t left = height > other_lines ? height - other_lines : 1;
    auto table = lease_lines(leases_, SortBy::waiters, RowsFor::each_holder, width, screen_, Wrapping::by_table);
    // The holders of one semaphore must not push the other contended leases off the screen.
    if (table.size() > left && leases_.size() > 1)
      table = lease_lines(leases_, SortBy::waiters, RowsFor::each_name, width, screen_, Wrapping::by_table);
    if (table.size() > left) {
      const std::size_t missing = table.size() - left + 1;
      table.resize(left);
      table.back() = fitted(fmt::format("… and {} more lines", missing), width);
    }
    out.insert(out.end(), table.begin(), table.end());
    if (scans_) out.push_back(screen_.tinted(Tint::faint, fitted(unfenced_note, width)));
    if (out.size() > height) out.resize(height);
    return out;
  }

  const Screen screen_;
  const std::string title_;
  const bool scans_;  // whether the pattern has wildcards, so that leases are found by scanning the keys
  Millis last_round_{0};
  std::map<std::string, LeaseInfo> leases_;
  std::string last_error_;
  int columns_{0}, rows_{0};
  std::optional<LiveScreen> live_;
};

}  // namespace

std::unique_ptr<View> line_view(const Context& context) { return std::make_unique<Lines>(context); }

std::unique_ptr<View> table_view(const Context& context, const std::string& pattern, std::stop_source quit) {
  return std::make_unique<LiveTable>(context, pattern, std::move(quit));
}

}  // namespace redlease::cli
