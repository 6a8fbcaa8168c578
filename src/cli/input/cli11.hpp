#pragma once
// Keeps CLI11 from changing the user's words, and hides the differences between its versions. It runs on the main
// thread.
//
// CLI11 gives a meaning to some words. Depending on its version, "[a,b]" is a list, "[[1122]]" stands for "[12]", "{}"
// and "%%" structure a list, and "++" ends a command. For us they are all names, and a changed name is another lease.
#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace redlease::cli {

/// Parses the command line so that each option gets its value unchanged, also from the environment. Call it only once.
void parse_verbatim(CLI::App&, const std::vector<std::string>& words);

/// Returns the words for which parse_verbatim() has found no use.
std::vector<std::string> unused_words(const CLI::App&);

/// Returns a command's options without those of the tool itself, which newer versions of CLI11 include.
std::vector<const CLI::Option*> own_options(const CLI::App& command);

}  // namespace redlease::cli
