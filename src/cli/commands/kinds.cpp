#include "cli/commands/kinds.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/input/number_option.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::cli {
namespace {

struct KindInput {
  std::string key;
  std::optional<std::uint32_t> limit, permits;
  bool shared{false};
};

Request request_of(const KindInput& given, const std::vector<std::string>& also) {
  if (given.shared && (given.limit || given.permits)) {
    throw Failure(Exit::usage, "usage",
                  "--shared is for a reader, --limit and --permits for a semaphore: choose one kind");
  }
  if (given.permits && !given.limit) {
    throw Failure(Exit::usage, "usage", "--permits needs --limit, since the server keeps no limit of its own");
  }
  if (!also.empty() && (given.shared || given.limit)) {
    throw Failure(Exit::usage, "usage",
                  "--also holds all names exclusively, so it cannot be used with --shared or --limit");
  }
  std::vector<LeaseKey> keys{given.key};
  if (given.shared) return {shared_lease(given.key), keys};
  if (given.limit) return {semaphore(given.key, {*given.limit, given.permits.value_or(1)}), keys};
  keys.insert(keys.end(), also.begin(), also.end());
  return {multi_lease(keys), keys};
}

}  // namespace

std::function<Request()> add_kind_options(CLI::App& app, KeyCount key_count) {
  const auto given = std::make_shared<KindInput>();
  app.add_option("key", given->key, "The name of the lease")->required()->type_name("KEY");
  const auto set_limit = [given](std::uint32_t n) { given->limit = n; };
  const auto set_permits = [given](std::uint32_t n) { given->permits = n; };
  add_number<std::uint32_t>(app, "--limit", set_limit, "Use a semaphore with N permits");
  add_number<std::uint32_t>(app, "--permits", set_permits, "With --limit: take N permits; default 1");
  app.add_flag("--shared", given->shared, "Hold the lease as a reader, shared with other readers");
  if (key_count == KeyCount::one) return [given] { return request_of(*given, {}); };
  // --also is not bound to a std::vector, because CLI11 would then take the names "{}" and "%%" for list syntax.
  const CLI::Option* also = app.add_option("--also")
                                ->description("Acquire this lease too, all or none; repeatable")
                                ->take_all()
                                ->type_name("KEY");
  return [given, also] { return request_of(*given, also->results()); };
}

std::map<std::string, std::string> lease_variables(const Request& request, const Guard& guard) {
  // Readers and holders of a semaphore get their fence in a different variable. Several of their fences are valid at
  // once, so a script that was written for an exclusive lease must not find one in REDLEASE_FENCE.
  const bool is_exclusive = request.target.share().kind == Share::Kind::exclusive;
  const char* const fence = is_exclusive ? "REDLEASE_FENCE" : "REDLEASE_SHARED_FENCE";
  std::map<std::string, std::string> out;
  const std::vector<Guard::Grant> grants = guard.grants();
  for (std::size_t position = 0; position < request.keys.size(); ++position) {
    const Guard::Grant& grant = *std::ranges::find(grants, request.keys[position], &Guard::Grant::key);
    const std::string suffix = position == 0 ? "" : fmt::format("_{}", position + 1);
    out["REDLEASE_KEY" + suffix] = grant.key.str();
    out["REDLEASE_TOKEN" + suffix] = grant.token.str();
    if (grant.fence != 0) out[fence + suffix] = std::to_string(grant.fence);
    if (!grant.slot) continue;
    out["REDLEASE_SLOT"] = std::to_string(*grant.slot);
    out["REDLEASE_SLOT_FENCE"] = std::to_string(grant.fence);
  }
  return out;
}

bool is_lease_variable(std::string_view name) {
  const std::string_view stem = name.substr(0, name.find_last_not_of("_0123456789") + 1);
  return stem == "REDLEASE_KEY" || stem == "REDLEASE_TOKEN" || stem == "REDLEASE_FENCE" ||
         name == "REDLEASE_SHARED_FENCE" || name == "REDLEASE_SLOT" || name == "REDLEASE_SLOT_FENCE";
}

}  // namespace redlease::cli
