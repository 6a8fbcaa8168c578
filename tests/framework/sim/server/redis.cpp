#include "redis.hpp"

#include <stdexcept>

#include "redlease/detail/base/number.hpp"
#include "state.hpp"

namespace redlease::sim {

void ServerState::read_clock() {
  now_us = environment.wall_time().count();
  now_ms = now_us / 1'000;
}

void ServerState::after(std::chrono::milliseconds delay, std::function<void()> action) {
  environment.set_timer(delay, [this, action = std::move(action)] {
    read_clock();
    action();
    flush();
  });
}

Redis::Redis(Environment& environment, std::string run_id, const std::vector<std::string>& config)
    : state_(new ServerState{environment, std::move(run_id)}) {
  state_->read_clock();
  state_->started_ms = state_->now_ms;
  for (const std::string& line : config) {
    std::string_view rest = line;
    const std::string name(detail::take_word(rest));
    std::vector<std::string> words{"config", "set", name};
    if (name == "user") words = {"acl", "setuser"};
    if (name == "replicaof") words = {name};
    while (!rest.empty()) words.emplace_back(detail::take_word(rest));
    if (command(words) != resp::ok) throw std::invalid_argument(fmt::format("not simulated: {}", line));
  }
}

Redis::~Redis() = default;

void Redis::on_connect(ClientId id, std::string address) {
  Session& session = state_->sessions[id] = {id, std::move(address)};
  if (const User& user = state_->users["default"]; user.enabled && user.no_password) session.user = &user;
  if (std::ssize(state_->sessions) <= to_integer(setting("maxclients"))) return;
  state_->write(session, resp::error("ERR max number of clients reached"));
  on_disconnect(id);
}

void Redis::on_bytes(ClientId id, std::string_view bytes) {
  const auto found = state_->sessions.find(id);
  if (found == state_->sessions.end()) return;
  found->second.input += bytes;
  state_->read_clock();
  state_->process(found->second);
  state_->flush();
}

void Redis::on_disconnect(ClientId id) {
  if (const auto found = state_->sessions.find(id); found != state_->sessions.end()) state_->disconnect(found->second);
  state_->flush();
}

std::string Redis::command(const std::vector<std::string>& words) {
  Session administrator{.address = "admin"};
  state_->read_clock();
  std::string reply = state_->execute(administrator, std::vector<std::string_view>(words.begin(), words.end()));
  state_->commit();
  state_->flush();
  return reply;
}

void Redis::observe(Observer observer) { state_->observer = std::move(observer); }
void Redis::set_error_injector(ErrorInjector error_injector) { state_->error_injector = std::move(error_injector); }
Words Redis::running_command() const { return state_->running_command; }
const std::string& Redis::run_id() const { return state_->run_id; }
std::string Redis::setting(const std::string& name) const { return state_->settings.at(name); }
std::size_t Redis::connections() const { return state_->sessions.size(); }

std::vector<std::string> Redis::channels() const {
  std::vector<std::string> names;
  for (const auto& [name, ids] : state_->subscribers) names.push_back(name);
  return names;
}

const Entry* Redis::find(std::string_view key) {
  state_->read_clock();
  return state_->find(key);
}

Changes Redis::snapshot() {
  state_->read_clock();
  Changes all{.offset = state_->offset, .flush = true};
  for (const std::string& key : state_->live_keys()) all.keys[key] = state_->keys[key];
  return all;
}

void Redis::apply(const Changes& changes) {
  if (changes.flush) state_->keys.clear();
  state_->changes.flush = changes.flush;
  for (const auto& [key, entry] : changes.keys) {
    if (entry) {
      state_->keys[key] = *entry;
    } else {
      state_->keys.erase(key);
    }
    state_->mark_changed(key);
  }
  for (const auto& [channel, message] : changes.messages) state_->deliver(channel, message);
  state_->commit();
  state_->flush();
}

void Redis::set_loading(bool loading) { state_->loading = loading; }
void Redis::set_link_up(bool up) { state_->link_up = up; }

void Redis::set_replica_offsets(std::vector<std::uint64_t> offsets) {
  state_->read_clock();
  state_->replica_offsets = std::move(offsets);
  for (auto& [id, session] : state_->sessions) {
    if (!session.wait) continue;
    const std::int64_t count = state_->acknowledged(session);
    if (count >= session.wait->replicas) state_->end_wait(session, resp::integer(count));
  }
  state_->flush();
}

void Redis::set_view(ClusterView view) {
  state_->cluster = std::move(view);
  state_->end_moved_subscriptions();
  state_->flush();
}

void Redis::set_view(SentinelView view) {
  const SentinelView before = std::exchange(state_->sentinel, view).value_or(view);
  const Peer& from = before.primary;
  const Peer& to = view.primary;
  if (view.selected && !before.selected) {
    state_->deliver("+selected-slave", fmt::format("slave {0}:{1} {0} {1} @ {2} {3} {4}", view.selected->ip,
                                                   view.selected->port, view.name, to.ip, to.port));
  }
  if (from.ip != to.ip || from.port != to.port)
    state_->deliver("+switch-master", fmt::format("{} {} {} {} {}", view.name, from.ip, from.port, to.ip, to.port));
  state_->flush();
}

}  // namespace redlease::sim
