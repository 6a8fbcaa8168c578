// Builds a Client's Core, and begins its shutdown when the last handle is destroyed. core.hpp explains handles.
#include "redlease/detail/lease/core.hpp"

#include <unistd.h>

#include <array>
#include <thread>
#include <utility>
#include <vector>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {
namespace {

std::string* host_and_pid() {
  std::array<char, 256> host{};
  if (::gethostname(host.data(), host.size() - 1) != 0) host = {"unknown-host"};
  std::string text = fmt::format("{}:{}", host.data(), ::getpid());
  for (char& c : text) {
    // The server stores "holder label" as one text, so the holder's name must not contain a space.
    if (static_cast<unsigned char>(c) <= ' ') c = '_';
  }
  return new std::string(std::move(text));
}

// Passes each event to all of the program's observers.
class Observers final : public Observer {
 public:
  explicit Observers(std::vector<std::shared_ptr<Observer>> all) : all_(std::move(all)) {}
  void on_event(const Event& event) noexcept override {
    Loop::assert_none_locked();
    for (const auto& observer : all_) observer->on_event(event);
  }

 private:
  const std::vector<std::shared_ptr<Observer>> all_;
};

std::shared_ptr<Observer> as_one(std::vector<std::shared_ptr<Observer>> observers) {
  std::erase(observers, nullptr);
  if (observers.empty()) return nullptr;
  // With assertions, even a single observer is called through Observers, so that no call can miss the check there.
  if (observers.size() == 1 && !assertions_enabled) return observers.front();
  return std::make_shared<Observers>(std::move(observers));
}

// All handles of a Core share the ownership of one HandleOwner. Its destructor therefore runs when the program has
// destroyed its last Client, lease and guard, even if asynchronous operations still use the Core.
struct HandleOwner {
  explicit HandleOwner(std::shared_ptr<Core> of) noexcept : core(std::move(of)) {}
  ~HandleOwner() {
    core->is_shutting_down = true;
    if (Services* const services = core->services.existing()) services->dispatcher.close();
  }
  const std::shared_ptr<Core> core;
};

}  // namespace

Core::Core(BackendFactory factory, const ClientOptions& options)
    : server(std::move(factory.server)),
      observer(as_one(options.observer)),
      clock(options.clock != nullptr ? *options.clock : Clock::real()),
      has_real_clock(&clock == &Clock::real()),
      prefix(options.key_prefix),
      drift(options.drift),
      call_timeout(options.call_timeout),
      retry_timeout(options.retry_timeout),
      store(options.store),
      holder(&host_and_pid),
      engine([this, add_backends = std::move(factory.add_backends)] {
        auto made = std::make_unique<Engine>(observer);
        add_backends(*made);
        return made.release();
      }),
      services([this] {
        return new Services(engine.get(), weak_from_this(), observer,
                            {clock, prefix, holder.get(), observer != nullptr});
      }) {}

Client Core::make_client(BackendFactory factory, const ClientOptions& options) {
  const auto core = std::make_shared<Core>(std::move(factory), options);
  std::shared_ptr<Core> handle(std::make_shared<HandleOwner>(core), core.get());
  core->handle = handle;
  core->clock.add_user(core);
  return Client(std::move(handle));
}

// Only tests with a ManualClock get here, so polling is good enough. With polling, the background services need not
// signal that they are idle.
void Core::catch_up() {
  const auto wait_until = [](const auto& is_done) {
    while (!is_done()) std::this_thread::sleep_for(std::chrono::microseconds(50));
  };
  if (Services* const background = services.existing()) {
    wait_until([&] { return background->renewer.is_caught_up(); });
    wait_until([&] { return background->notifier.is_caught_up(); });
  }
  if (Engine* const loops = engine.existing(); loops != nullptr && !Sleepers::is_inside_call()) {
    loops->sleepers.wake_all();
    wait_until([&] { return loops->sleepers.are_all_asleep(); });
  }
}

std::string Core::full_name(std::string_view name) const {
  if (name.empty()) throw std::invalid_argument("redlease: this LeaseKey has no name, since it was moved from");
  std::string full = prefix;
  full += name;
  if (full.size() > LeaseKey::max_size) {
    throw std::invalid_argument(
        fmt::format("redlease: prefix and name have {} bytes together; at most 512 are allowed", full.size()));
  }
  if (is_helper_name(full)) {
    throw std::invalid_argument(
        fmt::format("redlease: prefix and name together end like a helper key ({})", in_quotes(full)));
  }
  return full;
}

}  // namespace redlease::inline v0::detail
