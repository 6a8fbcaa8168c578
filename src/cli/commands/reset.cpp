// The command `reset`, which forgets the last run of a job that runs once per period.
#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "cli/base/exit_code.hpp"
#include "cli/base/text.hpp"
#include "cli/commands/commands.hpp"
#include "cli/input/suggestions.hpp"
#include "redlease/once.hpp"

namespace redlease::cli {
namespace {

struct ResetArguments {
  std::string key;
  bool yes{};
};

int reset_one(const Context& context, const ResetArguments& given) {
  const LeaseKey key = given.key;
  context.require_server();
  Client client = context.client();
  if (!given.yes) {
    const Login login = client.inspect(key).has_value() ? Login::confirmed : Login::unconfirmed;
    throw Failure(
        Exit::usage, "usage",
        fmt::format(
            "reset lets {} run again in a period in which it has already run, and forgets its last success. To repeat "
            "a failed run, follow \"Repeating a failed run\" in redlease's docs/incidents.md instead. Check the record "
            "with `{}`, and add --yes only if the job can do without it",
            printable(key.str()), command_line(context, {"show"}, key.str(), login)));
  }
  const auto reset = reset_last_run(client, key);
  if (!reset.has_value()) throw failure(reset.error());
  if (context.json()) {
    print_json({{"key", key.str()}, {"reset", reset.value()}});
  } else {
    context.printer().remark(reset.value() ? "reset: the job can run again"
                                           : printable(key.str()) + " has no recorded run");
  }
  return number(Exit::ok);
}

}  // namespace

void add_reset(CLI::App& app, Context& context) {
  auto given = std::make_shared<ResetArguments>();
  CLI::App* command = app.add_subcommand("reset", "Forget the last run of a job that runs once per period");
  command->footer("redlease reset invoices --yes");
  command->add_option("key", given->key, "The name of the lease")->required()->type_name("KEY");
  command->add_flag("--yes", given->yes, "Confirm that the job may run again, and that its last success is forgotten");
  command->callback([&context, given] { context.action = [&context, given] { return reset_one(context, *given); }; });
}

}  // namespace redlease::cli
