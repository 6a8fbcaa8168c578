#pragma once
#include <string>

#include "cli/terminal/timeline.hpp"

namespace redlease::cli {

/// The texts around the drawing.
struct Caption {
  std::string title;  ///< the followed keys and the server
  std::string begun;  ///< when
  Millis interval{};  ///< time between two looks
};

/// Draws the timeline as SVG on white: a track for each participant under each key, solid bars for holding and hatched
/// ones for waiting. Escapes names. The same timeline and caption give the same bytes.
std::string svg_of(const Timeline&, const Caption&);

}  // namespace redlease::cli
