#pragma once
// Renewals and releases of the background at the servers of a quorum.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "../../plan/quorum_round.hpp"
#include "../places.hpp"
#include "../redis/pipeline.hpp"
#include "lanes.hpp"
#include "quorum_state.hpp"
#include "redlease/store/batch_executor.hpp"

namespace redlease::inline v0::detail {

// Sends each task to all servers that can be reached, and answers when a majority agrees or can no longer. If some are
// late, their answers still count.
class QuorumBatchExecutor final : public BatchExecutor, private Pipeline::Listener {
 public:
  explicit QuorumBatchExecutor(QuorumState& state) : state_(state), lanes_(state.nodes) {}
  bool ready(LeaseClock::duration limit) override;
  void add(const Task&) override;
  void flush(const Limits&) override;
  void wait(Deadline until, News&) override;
  void wake() noexcept override { lanes_.wake(); }

 private:
  // A task that some server has not answered yet. Its memory is used again.
  struct Pending {
    std::string key{}, token{};
    Millis ttl{};
    std::uint64_t ticket{};
    Deadline sent{};
    Deadline given_up{};        // from this time on, the lease may be renewed again
    Deadline put_back_until{};  // until then the majority that has renewed it still has it
    std::uint32_t number{}, generation{0};
    Verb verb{};
    bool taken{false}, told{false}, told_late{false};
    bool partial{false};   // a server that is up may lack the lease
    bool owed{false};      // if a server does not answer, it is to do it later
    std::uint8_t late{0};  // servers that are late
    Ballot ballot{0};
    std::vector<std::pair<std::uint32_t, FencingToken>> granted_since{};  // servers that lack it: see granted_since()
    std::shared_ptr<const Error> error{};                                 // the latest of a server
  };

  void answered(const Pipeline::Request&, Connection&) override;
  void again(const Pipeline::Request&) override;
  void late(const Pipeline::Request&, const std::shared_ptr<const Error>&) override;
  void lost(const Pipeline::Request&, const std::shared_ptr<const Error>&) override;

  void send(const Task&, Pending&, std::uint64_t id);
  Pending* pending(const Pipeline::Request&) noexcept;
  Ballot::Vote vote_on(Pending&, std::size_t node, ScriptAnswer&&, Connection&, Error& why);
  void count(const Pipeline::Request&, Ballot::Vote, std::shared_ptr<const Error>);
  void conclude(Pending&);
  void tell_if_late(Pending&);
  void tell(Pending&, Said, LossCause = {});
  void withdraw_lost();
  void put_back();
  Error too_few(const Error& latest, std::size_t servers, std::string_view did) const;
  std::shared_ptr<const Error> why_not(const Pending&);
  void take_attempt(News&);

  QuorumState& state_;
  Answers answers_;
  Places<Pending> pending_;
  std::vector<std::pair<std::string, std::string>> lost_;  // keys and tokens that a minority may still have
  std::vector<Pending> renewed_;                           // to be put back where they were granted to others since
  std::vector<std::uint64_t> partial_;                     // for News::partial
  Deadline begun_{Deadline::min()};                        // when the servers were first connected to
  Deadline look_again_at_{Deadline::max()};                // ready() may be true from then on
  Lanes lanes_;
};

}  // namespace redlease::inline v0::detail
