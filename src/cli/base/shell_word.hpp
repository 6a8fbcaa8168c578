#pragma once
// Shell quoting for the commands that the tool suggests in its messages. Any thread may use it.
#include <string>
#include <string_view>

namespace redlease::cli {

/// Quotes a word, if necessary, so that a shell reads it back unchanged. Characters that cannot be displayed are
/// written as escapes in $'…', which bash, zsh, ksh and busybox understand.
std::string shell_word(std::string_view);

}  // namespace redlease::cli
