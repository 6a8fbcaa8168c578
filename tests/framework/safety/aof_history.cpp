#include "aof_history.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "framework/servers/raw_reply.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

class HistoryChecker {
 public:
  HistoryChecker(const std::string& key, const std::string& resource)
      : key_(key), meta_(helper_name(key, meta_suffix)), queue_(helper_name(key, queue_suffix)), resource_(resource) {}

  void see(const AofCommand& command) {
    ++at_;
    // Shortening a lease is a violation, unless it is part of a release before the end of min_hold. In that case the
    // very next command marks the lease as released.
    const std::string shortened = std::exchange(shortened_, {});
    follow(command);
    if (!shortened.empty() && !released_) history_.violations.push_back(shortened);
  }

  History result() && {
    if (!shortened_.empty()) history_.violations.push_back(shortened_);
    return std::move(history_);
  }

 private:
  void follow(const AofCommand& command) {
    const std::string& verb = command.at(0);
    if (verb == "MULTI" || verb == "EXEC") {
      announced_.reset();
      popped_.clear();
    }
    if (verb == "FLUSHALL") {
      holder_.reset();
      queue_of_.clear();
    }
    if (command.size() < 2) return;
    const std::string& name = command[1];
    if (name == meta_ && verb == "SET") return fence(command);
    if (name == queue_) return queue(command);
    if (name == resource_ && verb == "HSET") return write(command);
    if (name != key_) return;
    if (verb == "SET") return grant(command);
    if (verb == "PEXPIREAT") return renewal(std::stoll(command.at(2)));
    if (verb == "DEL" || verb == "UNLINK") {
      ++history_.removals;
      holder_.reset();
      return;
    }
    violation("the lease was changed by " + verb);
  }

  std::string here(const std::string& what) const {
    return "command " + std::to_string(at_) + " of the history: " + what;
  }
  void violation(const std::string& what) { history_.violations.push_back(here(what)); }

  void fence(const AofCommand& command) {
    std::istringstream words(command.at(2));
    std::uint64_t number = 0;
    std::string version, token, since;
    words >> version >> number >> token >> since;
    // A hyphen, as in "v1 fence token since-holder", marks a lease that was released but stays busy until its min_hold
    // is over.
    released_ = since.find('-') != since.npos;
    if (released_) {
      if (number != last_fence_ || token != holder_) violation("released by " + token + ", which did not hold it");
      ++history_.released;
      return;
    }
    if (number <= last_fence_) {
      violation("fence " + std::to_string(number) + " does not grow: " + std::to_string(last_fence_) +
                " was before it");
    }
    last_fence_ = number;
    announced_ = token;
  }

  // Applies a command to our copy of the queue. The second word of each queue entry is the waiter's owner token.
  void queue(const AofCommand& command) {
    const std::string& verb = command[0];
    if (verb == "ZADD") {
      const bool only_new = command.at(2) == "NX";
      const std::string& member = command.back();
      if (!only_new || !queue_of_.contains(member)) queue_of_[member] = std::stod(command.at(only_new ? 3 : 2));
    } else if (verb == "ZREM") {
      for (std::size_t i = 2; i < command.size(); ++i) queue_of_.erase(command[i]);
    } else if (verb == "ZPOPMIN") {
      const auto first = std::min_element(queue_of_.begin(), queue_of_.end(), [](const auto& a, const auto& b) {
        return std::tie(a.second, a.first) < std::tie(b.second, b.first);
      });
      if (first == queue_of_.end()) return violation("one was taken from an empty queue");
      popped_.insert(first->first.substr(3, first->first.find(' ', 3) - 3));
      queue_of_.erase(first);
    } else if (verb == "DEL" || verb == "UNLINK") {
      queue_of_.clear();
    }
  }

  void grant(const AofCommand& command) {
    ++history_.grants;
    released_ = false;
    const std::string& token = command.at(2);
    if (holder_ && popped_.contains(token)) {
      ++history_.handed_over;
    } else if (holder_) {
      violation("granted to " + token + " while " + *holder_ + " held it");
    }
    if (announced_ == token) ++history_.ours;
    if (announced_ && announced_ != token) violation("the fence of " + *announced_ + " came with the token " + token);
    announced_.reset();
    holder_ = token;
    const auto px = std::find(command.begin() + 3, command.end(), "PXAT");
    if (px == command.end() || px + 1 == command.end()) {
      violation("granted to " + token + " without an expiry");
    } else {
      until_ = std::stoll(*(px + 1));
    }
  }

  void renewal(long long until) {
    ++history_.renewals;
    if (!holder_) violation("a renewal revived it");
    if (released_ && until > until_ + 1) violation("what was released was renewed");  // allows 1 ms for rounding
    if (until < until_ && !released_)
      shortened_ = here("a renewal shortened it by " + std::to_string(until_ - until) + " ms");
    until_ = until;
  }

  void write(const AofCommand& command) {
    ++history_.writes;
    const auto field = [&](const char* name) { return *std::next(std::find(command.begin(), command.end(), name)); };
    const std::uint64_t number = std::stoull(field("fence"));
    const std::string token = field("value");
    if (number < written_) {
      violation("the resource took fence " + std::to_string(number) + " after " + std::to_string(written_));
    }
    written_ = number;
    const auto [first, fresh] = writers_.emplace(number, token);
    if (!fresh && first->second != token) violation("two tokens wrote with fence " + std::to_string(number));
  }

  const std::string key_, meta_, queue_, resource_;
  History history_;
  std::size_t at_{0};
  std::optional<std::string> holder_, announced_;
  std::set<std::string> popped_;  // the tokens that were popped from the queue in the current transaction
  bool released_{false};          // whether the holder released the lease before its min_hold was over
  std::string shortened_;         // a violation to report, unless the next command marks a release
  std::map<std::string, double> queue_of_;
  long long until_{0};
  std::uint64_t last_fence_{0}, written_{0};
  std::map<std::uint64_t, std::string> writers_;
};

}  // namespace

std::vector<std::string> aof_config() { return {"appendonly yes", "appendfsync no", "auto-aof-rewrite-percentage 0"}; }

std::vector<AofCommand> read_history(const std::string& server_dir) {
  std::vector<AofCommand> commands;
  for (const auto& file : std::filesystem::recursive_directory_iterator(server_dir)) {
    if (!file.path().string().ends_with(".incr.aof")) continue;
    std::ifstream in(file.path(), std::ios::binary);
    RawReader reader;
    // We feed the file in blocks, because the reader often moves all of its unparsed bytes, which would be slow for a
    // whole file.
    for (std::string block(65'536, '\0'); in.read(block.data(), std::ssize(block)), in.gcount() > 0;) {
      reader.feed(std::string_view(block).substr(0, static_cast<std::size_t>(in.gcount())));
      while (const auto reply = reader.next()) {
        AofCommand& command = commands.emplace_back();
        for (const RawReply& word : reply->elements) command.push_back(word.text);
      }
    }
  }
  if (commands.empty()) throw std::runtime_error("the server left no history in " + server_dir);
  return commands;
}

History check_history(const std::vector<AofCommand>& commands, const std::string& key, const std::string& resource) {
  HistoryChecker checker(key, resource);
  for (const AofCommand& command : commands) checker.see(command);
  return std::move(checker).result();
}

}  // namespace redlease::inline v0
