#include "journal.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <stdexcept>
#include <string_view>
#include <vector>

namespace redlease::inline v0 {
namespace {

struct Moment {
  std::int64_t time;
  int process;
  const char* type;
  const char* call;
  std::string key;
  std::uint64_t fence;  // 0: none
  bool lost;
};

class JepsenHistoryBuilder {
 public:
  void read(const std::filesystem::path& journal) {
    std::ifstream in(journal);
    std::map<std::string, Client> clients;
    std::string who, key;
    int step = 0;
    std::int64_t now = 0, when = 0;
    std::uint64_t fence = 0;
    while (in >> who >> now >> when >> step >> fence >> key) {
      see(clients[who], static_cast<Journal::Step>(step), now, when, fence, journal.filename().string() + '/' + key);
    }
    for (auto& [name, client] : clients) end(client, now, now);
  }

  std::vector<Moment> events() && {
    std::ranges::stable_sort(events_, {}, &Moment::time);
    return std::move(events_);
  }

 private:
  struct Client {
    int process{-1};
    const char* open{nullptr};  // the name of the call that is in progress, if any
    bool holds{false};
    std::string key{};
    std::uint64_t fence{};
    std::int64_t latest{};  // the time at which this client's last call completed
  };

  void see(Client& client, Journal::Step step, std::int64_t now, std::int64_t when, std::uint64_t fence,
           const std::string& key) {
    switch (step) {
      case Journal::begins:
        end(client, now, when);
        client = {.process = processes_++};
        break;
      case Journal::asks:
        client.key = key;
        client.fence = 0;
        invoke(client, "acquire", when);
        break;
      case Journal::granted:
        client.fence = fence;
        client.holds = true;
        complete(client, "ok", when);
        break;
      case Journal::refused: complete(client, "fail", now); break;
      case Journal::unclear: complete(client, "info", now); break;
      case Journal::releases:
        client.holds = false;
        invoke(client, "release", when);
        break;
      case Journal::released: complete(client, "ok", now); break;
      case Journal::lost: lose(client, "ok", now, when); break;
    }
  }

  // Closes the history of a client that was killed or whose journal ends. If it had a call in progress or held a lease,
  // that is recorded as "info", which is Jepsen's type for an unknown outcome.
  void end(Client& client, std::int64_t now, std::int64_t when) {
    if (client.open != nullptr) {
      complete(client, "info", now);
    } else if (client.holds) {
      lose(client, "info", now, when);
    }
  }

  void lose(Client& client, const char* type, std::int64_t now, std::int64_t when) {
    client.holds = false;
    invoke(client, "release", when, true);
    complete(client, type, now, true);
  }

  void invoke(Client& client, const char* call, std::int64_t time, bool lost = false) {
    client.open = call;
    events_.push_back({std::max(time, client.latest), client.process, "invoke", call, client.key, client.fence, lost});
  }

  void complete(Client& client, const char* type, std::int64_t time, bool lost = false) {
    client.latest = time;
    events_.push_back({time, client.process, type, client.open, client.key, client.fence, lost});
    client.open = nullptr;
    // A Jepsen checker assumes that a call with an unknown outcome may still be running, and a process can have only
    // one call at a time. So the client continues under a new process number.
    if (std::string_view(type) == "info") client.process = processes_++;
  }

  int processes_{0};
  std::vector<Moment> events_;
};

}  // namespace

void write_history(const std::string& folder, const std::string& file) {
  JepsenHistoryBuilder builder;
  for (const auto& journal : std::filesystem::directory_iterator(folder)) builder.read(journal.path());
  const std::vector<Moment> events = std::move(builder).events();
  std::ofstream out(file);
  for (std::size_t i = 0; i < events.size(); ++i) {
    const Moment& event = events[i];
    out << "{:process " << event.process << ", :type :" << event.type << ", :f :" << event.call
        << (event.lost ? ", :lost true" : "") << ", :key \"" << event.key << "\", :value "
        << (event.fence == 0 ? "nil" : std::to_string(event.fence)) << ", :time " << event.time - events.front().time
        << ", :index " << i << "}\n";
  }
  if (!out.flush()) throw std::runtime_error("the history cannot be written to " + file);
}

}  // namespace redlease::inline v0
