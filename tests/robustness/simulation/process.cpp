// Runs a simulated client process, which has one Client with random options and several worker threads that share it.
#include "history.hpp"
#include "loss_check.hpp"
#include "redlease/observer.hpp"
#include "worker.hpp"

namespace redlease::sim {
namespace {

ClientOptions random_client_options(World& world) {
  const Scenario& scenario = world.scenario;
  ClientOptions options{
      .quarantine = scenario.quarantine,
      .acks = scenario.acks,
      .observer =
          one_in(3) ? std::make_shared<Logger>([](Logger::Level, std::string_view) {}, Logger::Level::error) : nullptr,
      .fence_retention = one_in(3) ? 10min : scenario.fence_retention};
  if (!scenario.passwords) return options;
  const auto valid_for = one_in(2) ? std::optional(millis_between(1s, 4s)) : std::nullopt;
  options.credentials = [&provider = world.provider, valid_for](const Endpoint&) {
    sleep_for(provider.delay);
    if (provider.fails) throw std::runtime_error("the vault is sealed");
    return Credentials{.password = provider.password, .valid_for = valid_for};
  };
  return options;
}

void run_workers(World& world, Process& process, Client client) {
  std::stop_source exit;
  std::vector<std::jthread> threads;
  for (std::size_t number = 0, count = 3 + dice().one_of(4); number < count; ++number) {
    threads.emplace_back([&, number] {
      const Worker worker{world, process, client, fmt::format("{}.{}", process.name, number)};
      number < 2 ? join_convoys(worker, exit.get_token()) : run_random_calls(worker);
    });
  }
  if (one_in(3)) {
    threads.emplace_back([&] {
      run_long_holds(
          {.world = world, .process = process, .client = client, .name = process.name + ".long", .lingers = true});
    });
  }
  while (!process.exiting) sleep_for(100ms);
  exit.request_stop();
}

void run_process(World& world, Process& process) {
  ClientOptions options = random_client_options(world);
  const auto lost_events = std::make_shared<LostEventCheck>();
  if (options.observer.front()) options.observer.push_back(lost_events);
  run_workers(world, process, Client(world.url(process), options));
  lost_events->finish();
}

}  // namespace

void start_process(World& world, Process& process) {
  process.exiting = false;
  process.started = now();
  process.contact = Process::Contact::none;
  process.thread = process.host.spawn([&] { run_process(world, process); });
}

}  // namespace redlease::sim
