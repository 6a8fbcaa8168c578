#pragma once
// Functions that escape, measure, shorten and wrap UTF-8 text for a terminal. All commands use them for their output,
// and any thread may call them.
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/printable.hpp"
#include "redlease/detail/base/stray_characters.hpp"

namespace redlease::cli {

/// Makes text from a server, another process or the command line safe to show on a terminal.
using detail::printable;
/// Appends a sentence to an error message.
using detail::with_sentence;
/// The holder of a name that is closed after a loss of data.
using detail::lock_delay_holder;
/// These recognize what editors and env files add to a text.
using detail::looks_like_utf16, detail::stray_characters_in, detail::stray_characters_in_prefix, detail::utf8_bom;

/// Escapes the characters that printable() would escape, but in JSON's syntax, so that the document's data does not
/// change. The document must be valid UTF-8.
std::string printable_json(std::string_view document);

/// The width of a UTF-8 text in terminal columns.
std::size_t columns_of(std::string_view text) noexcept;

/// Cuts the text to at most `columns` columns. Ends it with "…" if something was cut.
std::string fitted(std::string_view text, std::size_t columns);
/// Cuts the text to at most `columns` columns by replacing its middle with "…". Names often differ only at the end.
std::string fitted_in_middle(std::string_view text, std::size_t columns);
/// Splits the text into parts of at most `columns` columns. A character that is wider than that is a part by itself.
std::vector<std::string> split_at_width(std::string_view text, std::size_t columns);
/// Breaks the text at spaces, so that its lines end by column `width`. The caller begins the first line at column
/// `indent`, and the other lines are indented to it. Text between backticks is not broken, so that a command can be
/// copied. A `width` of 0 leaves the text as it is.
std::string wrapped(std::string_view text, std::size_t indent, std::size_t width);

}  // namespace redlease::cli
