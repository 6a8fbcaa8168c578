#pragma once
// Draws a Timeline as an SVG image. `trace` calls this on the main thread when it has finished polling.
#include <string>

#include "cli/view/timeline.hpp"

namespace redlease::cli {

/// The texts around the drawing.
struct Caption {
  std::string title;  ///< names the traced keys and the server
  std::string begun;  ///< the time at which the trace began, in UTC
  Millis interval{};  ///< the time between two polls
};

/// Draws the timeline as SVG on white: a track for each participant under each key, solid bars for holding and hatched
/// ones for waiting. Escapes names. The same timeline and caption give the same bytes.
std::string svg_of(const Timeline&, const Caption&);

}  // namespace redlease::cli
