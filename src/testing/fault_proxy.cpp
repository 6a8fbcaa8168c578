#include "redlease/testing/fault_proxy.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <map>
#include <stdexcept>
#include <system_error>

#include "event_loop.hpp"
#include "eventually.hpp"
#include "fault_link.hpp"
#include "redlease/url.hpp"
#include "sockets.hpp"
#include "temp_dir.hpp"

namespace redlease::inline v0 {
using namespace detail;

class FaultProxy::Links {
 public:
  explicit Links(const std::string& server) : target(server) {
    const bool is_unix = !target.path.empty();
    if (is_unix) {
      front.path = dir.path() + "/proxy.sock";
    } else {
      front.port = free_port();
    }
    for (int attempt = 1; !listener; ++attempt) {
      try {
        listener = listen_at(front);
      } catch (const std::system_error& error) {
        if (error.code() != std::errc::address_in_use || attempt == 5) throw;
        front.port = free_port();  // another process was faster
      }
    }
    Url parts = Url::split(server).value();
    (is_unix ? parts.path : parts.hosts) = front.text();
    url = parts.str();
    loop.start([this](std::vector<pollfd>& sockets) { return prepare(sockets); }, [this] { handle(); });
  }
  ~Links() { loop.stop(); }
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;

  void refuse(bool refuse) {
    if (refuse == refusing) return;
    listener.close();
    if (!refuse) {
      if (!front.path.empty()) ::unlink(front.path.c_str());
      listener = listen_at(front);
    } else if (front.path.empty()) {
      listener = bind_to(front);  // without listening: the port is refused, and nobody else's
    }
    refusing = refuse;
  }

  std::size_t newest() const {
    if (ended.empty()) throw std::logic_error("redlease::FaultProxy: nobody has connected yet");
    return ended.size() - 1;
  }

  // Null if it has ended.
  FaultLink* find(std::size_t connection) {
    const auto found = links.find(connection);
    return found == links.end() ? nullptr : &found->second;
  }

  Stats stats(std::size_t connection) {
    const FaultLink* const link = find(connection);
    return link == nullptr ? ended.at(connection) : link->stats();
  }

  // Runs on the loop's thread, as everything that touches the links. `change` gets both directions of each connection,
  // and of those to come.
  template <class Change>
  void change_all(Change change) {
    loop.run([&] {
      change(for_new.up, for_new.down);
      for (Faults& faults : for_next) change(faults.up, faults.down);
      for (auto& [number, link] : links) change(link.up().faults, link.down().faults);
    });
  }

  const pid_t owner{::getpid()};
  ServerAddress target, front;
  std::string url;
  TempDir dir;
  TestFd listener;
  bool refusing{};
  Faults for_new;
  std::deque<Faults> for_next;
  std::map<std::size_t, FaultLink> links;  // by number, until both sides are closed
  std::vector<Stats> ended;                // of every connection there was; set when it is over
  TestTime accept_again{};                 // when to try again to accept
  EventLoop loop;                          // last: its thread uses all of the above

 private:
  TestTime prepare(std::vector<pollfd>& sockets) {
    TestTime until = TestTime::max();
    if (TestClock::now() < accept_again) {
      until = accept_again;
    } else if (!refusing) {
      sockets.push_back({listener.get(), POLLIN, 0});
    }
    for (const auto& [number, link] : links) until = std::min(until, link.prepare(sockets));
    return until;
  }

  void handle() {
    while (TestFd client = refusing ? TestFd() : accept_from(listener)) {
      Faults faults = for_new;
      if (!for_next.empty()) {
        faults = std::move(for_next.front());
        for_next.pop_front();
      }
      links.try_emplace(ended.size(), std::move(client), target, faults);
      ended.emplace_back();
    }
    // If no descriptors are left, the listener stays readable: waiting for it would be a busy loop.
    if (!refusing && errno != EAGAIN) accept_again = TestClock::now() + Millis(10);
    for (auto& [number, link] : links) {
      link.pump();
      if (link.over()) ended[number] = link.stats();
    }
    std::erase_if(links, [](const auto& entry) { return entry.second.over(); });
  }
};

FaultProxy::FaultProxy(const std::string& server) : links_(std::make_unique<Links>(server)) {}

FaultProxy::~FaultProxy() {
  if (links_->owner != ::getpid()) (void)links_.release();  // a forked child has no thread to join
}

const std::string& FaultProxy::url() const noexcept { return links_->url; }
std::uint16_t FaultProxy::port() const noexcept { return links_->front.port; }

void FaultProxy::delay(Millis each_way) {
  links_->change_all([&](DirectionFaults& up, DirectionFaults& down) { up.delay = down.delay = each_way; });
}

void FaultProxy::dribble(std::size_t bytes, Millis every) {
  links_->change_all([&](DirectionFaults& up, DirectionFaults& down) {
    up.dribble = down.dribble = bytes;
    up.every = down.every = every;
  });
}

void FaultProxy::stall(bool stall) {
  links_->change_all([&](DirectionFaults& up, DirectionFaults& down) { up.withhold = down.withhold = stall; });
}

void FaultProxy::refuse(bool refuse) {
  links_->loop.run([&] { links_->refuse(refuse); });
}

void FaultProxy::cut_all() {
  links_->loop.run([&] {
    for (auto& [number, link] : links_->links) link.cut();
  });
}

void FaultProxy::withhold_requests(bool withhold) {
  links_->loop.run([&] {
    for (auto& [number, link] : links_->links) link.up().faults.withhold = withhold;
  });
}

void FaultProxy::withhold_replies(bool withhold) {
  links_->loop.run([&] {
    for (auto& [number, link] : links_->links) link.down().faults.withhold = withhold;
  });
}

void FaultProxy::heal() {
  links_->loop.run([&] {
    links_->for_new = {};
    links_->for_next.clear();
    for (auto& [number, link] : links_->links) link.set({});
  });
}

void FaultProxy::on_new(const Faults& faults) {
  links_->loop.run([&] { links_->for_new = faults; });
}

void FaultProxy::on_next(const Faults& faults) {
  links_->loop.run([&] { links_->for_next.push_back(faults); });
}

void FaultProxy::on_newest(const Faults& faults) {
  links_->loop.run([&] {
    if (FaultLink* const link = links_->find(links_->newest())) link->set(faults);
  });
}

void FaultProxy::cut_after(std::uint64_t more_up, std::uint64_t more_down, bool reset) {
  links_->loop.run([&] {
    FaultLink* const link = links_->find(links_->newest());
    if (link == nullptr) return;
    link->up().faults.cut_after = link->up().delivered_bytes() + more_up;
    link->down().faults.cut_after = link->down().delivered_bytes() + more_down;
    link->reset_at_cut(reset);
  });
}

void FaultProxy::retarget(const std::string& server) {
  const ServerAddress target(server);
  links_->loop.run([&] { links_->target = target; });
}

std::size_t FaultProxy::connections() const {
  std::size_t result = 0;
  links_->loop.run([&] { result = links_->ended.size(); });
  return result;
}

FaultProxy::Stats FaultProxy::stats(std::size_t connection) const {
  Stats result{};
  links_->loop.run([&] { result = links_->stats(connection); });
  return result;
}

FaultProxy::Stats FaultProxy::newest() const {
  Stats result{};
  links_->loop.run([&] { result = links_->stats(links_->newest()); });
  return result;
}

bool FaultProxy::settled(Millis limit) const {
  return eventually(
      [&] {
        bool result = false;
        links_->loop.run([&] {
          result = std::ranges::all_of(links_->links, [](const auto& entry) {
            const Stats stats = entry.second.stats();
            return stats.open || stats.server_done;
          });
        });
        return result;
      },
      limit);
}

}  // namespace redlease::inline v0
