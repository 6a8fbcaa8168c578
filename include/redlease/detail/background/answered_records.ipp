#include "redlease/detail/background/answered_records.hpp"

#include <cstddef>
#include <utility>

#include "redlease/detail/background/exit_delay.hpp"

namespace redlease::inline v0::detail {
namespace {

// Records are collected for this long, since one request for many of them costs the client and the server much less.
constexpr Millis record_batch_delay{50};
// A batch is sent sooner if it has this many, so that the calls behind it on the connection do not notice it.
constexpr std::size_t max_record_batch = 128;

}  // namespace

void AnsweredRecords::add(std::string key, Millis op_timeout) {
  backend_.loop().assert_locked();
  const ServerId server = backend_.server_of(key);
  if (!collecting_.contains(server)) tasks_.spawn(collect_and_delete(server, op_timeout));
  Batch& batch = *collecting_.at(server);
  batch.keys.push_back(std::move(key));
  if (batch.keys.size() >= max_record_batch) batch.due.set();
}

Task<void> AnsweredRecords::collect_and_delete(ServerId server, Millis op_timeout) {
  Loop& loop = backend_.loop();
  const ExitDelay exit_delay(op_timeout);
  Batch batch{.keys = {}, .due = Signal(loop)};
  collecting_.emplace(server, &batch);
  co_await batch.due.wait(loop.cached_now() + record_batch_delay);
  collecting_.erase(server);
  if (!batch.keys.empty()) co_await backend_.delete_records(batch.keys, loop.cached_now() + op_timeout);
  if (on_progress_ != nullptr) on_progress_->set();
}

void AnsweredRecords::close() noexcept {
  backend_.loop().run([this] { return drain(); });
}

Task<Unit> AnsweredRecords::drain() {
  Signal progress(backend_.loop());
  for (const auto& [server, batch] : collecting_) batch->due.set();
  on_progress_ = &progress;
  while (!tasks_.empty()) co_await progress.wait();
  on_progress_ = nullptr;
  co_return Unit{};
}

}  // namespace redlease::inline v0::detail
