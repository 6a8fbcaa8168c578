#pragma once
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include "../../base/fence_retention.hpp"
#include "../../base/helper_names.hpp"
#include "../../os/fork.hpp"
#include "../engine.hpp"
#include "memory_table.hpp"
#include "redlease/store/memory_store.hpp"

namespace redlease::inline v0 {
using namespace detail;

// A forked child looks up its table again, by name. So all stores of one name share a table there too.
struct MemoryStore::State {
  State(const Clock& c, Millis fence_retention, std::string where,
        std::function<std::shared_ptr<MemoryTable>()> find_table)
      : clock(c),
        retention(checked_retention(fence_retention)),
        server(std::move(where)),
        table([find_table = std::move(find_table)] { return new std::shared_ptr<MemoryTable>(find_table()); }) {}

  std::optional<Error> over(const Limits& limits) const {
    const bool cancelled = limits.stop.stop_requested();
    if (!cancelled && LeaseClock::now() < limits.deadline) return std::nullopt;
    return Error{cancelled ? Errc::cancelled : Errc::timed_out,
                 fmt::format("a call to {} was not begun; nothing was changed", server)};
  }

  Error holds(std::string_view key, std::string_view what) const {
    return {Errc::not_a_lease, fmt::format("the key {} in {} holds {}; nothing was changed. Choose another name",
                                           in_quotes(key), server, what)};
  }
  Error holds_no_lease(std::string_view key) const { return holds(key, "a fenced value, not a lease"); }
  Error no_fence_left(std::string_view key) const {
    return {Errc::server_error,
            fmt::format("the fence of {} in {} cannot grow beyond 2^53 - 2; nothing was granted. Choose another name",
                        in_quotes(key), server)};
  }

  Result<bool> break_lease(std::string_view key, std::optional<FencingToken> only, const Limits&);
  void set_up(Engine&) const;

  const Clock& clock;
  const Millis retention;
  const std::string server;
  PerProcess<std::shared_ptr<MemoryTable>> table;
  MemoryStore* store{nullptr};
  PerProcess<Engine> engine{per_process_engine(nullptr, [this](Engine& made) { set_up(made); })};
};

}  // namespace redlease::inline v0
