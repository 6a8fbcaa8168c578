#pragma once
#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <queue>
#include <string>
#include <vector>

#include "plan/quorum_round.hpp"
#include "quorum_server.hpp"
#include "simulation.hpp"

namespace redlease::testing_support {
using namespace detail;

enum class QuorumWeather : std::uint8_t { calm, bad_network, restarts, forgetful, clock_steps };
constexpr std::size_t quorum_weathers = 5;

// A rule that a simulation does without, to show that the simulations need it.
enum class Without : std::uint8_t {
  nothing,
  raise_condition,       // a server is raised although it no longer holds the lease for the caller
  quarantine,            // a server that has forgotten its leases grants new ones at once
  quarantined_renewals,  // a server in quarantine votes on renewals like any other
  order,                 // a token is used again although its withdrawal may be overtaken
  replies,               // a token is used again once its withdrawal was sent behind its requests, and not answered
  elapsed_time,          // the lease counts from the replies
  higher_fence,          // a server puts a lease back with its fence although another was granted a higher one since
  fence_time,            // a fence is not raised to the clocks if the proposed time was wrong
};

// How often what happened.
struct QuorumTally {
  std::uint64_t events{}, attempts{}, acquired{}, raised{}, busy{}, contested{}, unknown{}, unavailable{}, reused{},
      not_reused{}, too_late{}, renewed{}, not_renewed{}, repaired{}, repaired_since{}, lost{}, expired{}, released{},
      pending{}, spent{}, cuts{}, late{}, given_up{}, stalls{}, pauses{}, restarts{}, forgotten{}, quarantined{},
      steps{};
};

// Four clients compete for one lease at three or five servers, in virtual time; everything follows from the seed. The
// servers are QuorumServers. The clients use AcquireRound and Ballot as QuorumStore does. docs/proof.md says
// what must hold.
class QuorumSimulation {
 public:
  // `trace`: takes what happens, line by line.
  QuorumSimulation(std::uint64_t seed, QuorumTally&, Without = Without::nothing,
                   std::vector<std::string>* trace = nullptr);
  // What did not hold; empty if all did.
  std::string run();

 private:
  using Span = LeaseClock::duration;
  enum class Verb : std::uint8_t { acquire, raise, renew, release };
  using Status = QuorumServer::Status;
  struct Message {
    Verb verb{};
    bool unsettled{false};
    bool lost{false};  // there is no reply
    QuorumServer::Reply reply{};
    std::uint32_t client{}, node{}, line{}, run{};
    std::uint64_t round{}, token{}, fence{};
    Deadline sent{};       // on the client's clock
    Deadline not_after{};  // on the server's, as is the next
    Deadline server_time{};
    std::int64_t proposed{};
  };
  enum class Kind : std::uint8_t { arrival, reply, closed, connected, wake, fault };
  struct Event {
    Deadline at;
    std::uint64_t order;
    Kind kind;
    Message message;
    bool operator<(const Event& e) const noexcept { return at != e.at ? at > e.at : order > e.order; }
  };
  struct Server {
    SimulationClock clock{};
    Span ahead{};
    bool durable{true};  // restarts with its data
    std::uint32_t run{1};
    Deadline started{}, paused_until{};
    QuorumServer lease{};
    Deadline time(Deadline real) const noexcept { return clock.read(real) + ahead; }
    std::int64_t micros(Deadline real) const noexcept {
      return std::chrono::floor<std::chrono::microseconds>(time(real).time_since_epoch()).count();
    }
  };
  struct Line {  // a connection
    std::uint32_t run{};
    bool cut{false};
    Deadline to{}, back{};           // what is sent later arrives later
    std::deque<Deadline> limits{};   // of the requests without a reply
    Deadline quarantined_until{};    // on the client's clock
    std::optional<Message> clock{};  // the latest answer with the server's time
  };
  struct Link {
    std::vector<Line> lines{};
    bool up{true}, connecting{false};
    bool asked{false};               // in this round, and no reply yet
    std::uint64_t granted_since{0};  // by its reply to the renewal: see RenewalCall
    std::vector<std::uint64_t> pending{};
  };
  enum class Doing : std::uint8_t { resting, acquiring, withdrawing, holding };
  struct Client {
    std::uint32_t id{};
    SimulationClock clock{};
    std::vector<Link> links{};
    std::vector<Message> received{};
    Doing doing{};
    Deadline stalled_until{}, alarm{Deadline::max()};
    std::uint64_t token{0}, round{0}, breaks{0}, connections{0}, earlier{0}, fence{0};
    std::int64_t slowest_clock{};  // of the servers, when the attempt began
    bool unsettled{false};
    std::optional<AcquireRound> attempt{};
    std::optional<Ballot> renewal{};
    bool renewed{false};  // by a majority in this round
    Deadline begun{}, limit{}, deadline{}, act_at{}, work_until{};
  };

  // quorum_simulation.cpp: the network, and what goes wrong
  void push(Deadline at, Kind, const Message&);
  Span delay();
  bool ready(Client&, std::size_t node);
  void send(Client&, std::size_t node, Message);
  void arrive(const Message&);
  void carry_out(Server&, Message&);
  void connect(Client&, std::size_t node);
  void connected(Client&, std::size_t node);
  void closed(Client&, const Message&);
  void inject_fault();

  // quorum_simulation_client.cpp: the order rules of QuorumStore
  void step(Client&);
  void on_message(Client&, const Message&, Deadline now);
  static std::int64_t proposed_time(const Client&, Deadline now);
  void begin(Client&, Deadline now);
  void proceed(Client&, Deadline now);
  void conclude(Client&, Deadline now);
  void end_withdrawal(Client&, Deadline now);
  void renew(Client&, Deadline now);
  void end_renewal(Client&, Deadline now);
  void repair(Client&, Deadline now);
  void release(Client&, Deadline now);
  template <class IsPending>
  bool withdraw(Client&, bool unsettled, IsPending);
  void rest(Client&, Deadline until, bool fresh_token);
  void set_alarm(Client&);

  // quorum_simulation_checks.cpp
  void check();
  void check_fence(const Client&);
  void check_end();
  void broken(std::string what);
  void note(const char* who, std::uint64_t number, const char* what, std::uint64_t token = 0);

  Dice dice_;
  QuorumTally& tally_;
  const Without without_;
  std::vector<std::string>* const trace_;
  const QuorumWeather weather_;
  Millis ttl_{};
  Span op_timeout_{}, margin_{};
  std::vector<Server> servers_;
  std::vector<Client> clients_;
  std::priority_queue<Event> events_;
  Deadline now_{}, end_{};
  std::uint64_t order_{0}, tokens_{0}, rounds_{0}, highest_{0};
  std::vector<std::uint64_t> fences_;  // of all leases that were acquired
  std::string broken_;
};

}  // namespace redlease::testing_support
