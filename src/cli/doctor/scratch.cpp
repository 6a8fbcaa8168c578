// The parts of Probe that look after the scratch key, which is the name of doctor's test lease, and its helper keys.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/doctor/probe.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::cli::doctor {
using namespace detail;

std::string random_scratch_key() { return "redlease:doctor:" + OwnerToken::generate().str().substr(0, 16); }

std::string Probe::scratch_data_key() const { return helper_name(scratch_key(), "lease:data"); }

Words Probe::scratch_names() const {
  const std::string key = scratch_key();
  const HelperNames names(key);
  return {key, std::string(names.meta()), std::string(names.queue()), std::string(names.seen()), scratch_data_key()};
}

// Throws if the key of doctor's test lease, or one that the scripts store beside it, exists. A name that the user has
// chosen may belong to a real lease, whose keys doctor would delete at the end.
void Probe::require_unused_scratch() {
  for (const std::string& name : scratch_names()) {
    const auto left = ask_for(Reply::Kind::integer, {"PTTL", name});
    if (left && left->integer == -2) continue;
    throw Failure(Exit::usage, "usage",
                  fmt::format("the scratch key must be an unused name, but {} {}", printable(name),
                              left ? "exists" : "cannot be checked: " + last_error()));
  }
}

// Runs a script on all keys of doctor's test lease. The cleanup uses scripts, as leases do, because some servers refuse
// plain writes but let scripts write.
std::optional<Reply> Probe::eval_on_scratch(const std::string& script) {
  Words words = scratch_names();
  words.insert(words.begin(), {"EVAL", script, std::to_string(words.size())});
  return ask_for(Reply::Kind::integer, words);
}

void Probe::expire_scratch() {
  wrote_scratch_ = true;
  // The script skips KEYS[1], the lease itself, which already has a ttl.
  eval_on_scratch("for i = 2, #KEYS do redis.call('PEXPIRE', KEYS[i], 60000) end return 1");
}

bool Probe::remove_scratch() {
  const std::stop_token stop = std::exchange(stop_, {});
  const Deadline end = std::exchange(end_, Deadline::max());
  if (eval_on_scratch("return redis.call('DEL', unpack(KEYS))")) {
    wrote_scratch_ = false;
  } else {
    // A server that refuses to delete the keys has usually refused to write them too, so check whether they exist.
    const std::string why = last_error();
    std::vector<Words> looks;
    for (const std::string& name : scratch_names()) looks.push_back({"PTTL", name});
    wrote_scratch_ = false;
    scratch_remaining_ = Millis(0);
    for (const QueryResult& look : ask_all(looks)) {
      if (look.reply && look.reply->integer == -2) continue;
      wrote_scratch_ = true;
      if (look.reply) scratch_remaining_ = std::max(scratch_remaining_, Millis(look.reply->integer));
    }
    set_last_error(why);
  }
  stop_ = stop;
  end_ = end;
  return !wrote_scratch_;
}

}  // namespace redlease::cli::doctor
