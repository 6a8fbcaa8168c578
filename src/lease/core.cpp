#include "core.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <stdexcept>

#include <fmt/format.h>
#include "../base/helper_names.hpp"
#include "../store/custom_backend.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

std::string* host_and_pid() {
  std::array<char, 256> host{};
  if (::gethostname(host.data(), host.size() - 1) != 0) host = {"unknown-host"};
  auto* text = new std::string(host.data());
  for (char& c : *text) {
    if (static_cast<unsigned char>(c) <= ' ') c = '_';  // a space ends the holder's name on the server
  }
  return &text->append(":").append(std::to_string(::getpid()));
}

std::stop_token stopped_token() {
  std::stop_source source;
  source.request_stop();
  return source.get_token();
}

}  // namespace

Core::Core(std::shared_ptr<LeaseStore> s, const ClientOptions& options)
    : store(std::move(s)),
      observer(options.observer),
      clock(options.clock != nullptr ? *options.clock : Clock::real()),
      prefix(options.key_prefix),
      drift(options.drift),
      on_disk(options.on_disk),
      call_timeout(options.call_timeout),
      stopped(stopped_token()),
      holder(&host_and_pid),
      custom_engine(per_process_engine(nullptr, [this](Engine& made) { set_up_custom_store(made, *store); })),
      services([this] { return new Services(engine(), weak_from_this(), store, observer, clock, prefix, stopped); }) {}

LeaseContext::LeaseContext(const std::shared_ptr<Core>& c, const LeaseKey& k, const LeaseOptions& options)
    : core(c),
      key(k),
      ttl(static_cast<std::int32_t>(checked(options).ttl.count())),
      op_timeout(static_cast<std::int32_t>(op_timeout_of(options, c->on_disk).count())) {
  std::string full = full_name(*c, k.str());
  if (full != k.str()) prefixed = std::make_shared<const std::string>(std::move(full));
}

void LeaseContext::withdraw_later(const OwnerToken& token, Millis min_hold, const Doubt& doubt,
                                  std::optional<Millis> release_hold) const noexcept {
  const Deadline now = LeaseClock::now();
  const Deadline from = doubt.refused_after == Deadline::max() ? now : std::max(now, doubt.refused_after);
  const Deadline expires_by = deadline_after(from, std::max<Millis>(ttl, min_hold));
  try {
    core->services.get().withdrawals.add({full_key(), token.str(), op_timeout, doubt, expires_by, release_hold});
  } catch (...) {
    // Out of memory: the lease stays on the server until its ttl ends.
  }
}

AcquireRequest AcquireSpec::request(std::string_view token) const {
  return {full_key(), token, std::max<Millis>(ttl, min_hold), floor, core->holder.get(), label, op_timeout};
}

std::string full_name(const Core& core, std::string_view name) {
  if (name.empty()) throw std::invalid_argument("redlease: this LeaseKey has no name, since it was moved from");
  std::string full = core.prefix;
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

}  // namespace redlease::inline v0
