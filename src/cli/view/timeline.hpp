#pragma once
// The data behind the drawing of `trace`: who held each lease and who waited for it, and when. `trace` passes the
// result of each poll to a TimelineBuilder on the main thread, and prints the finished Timeline as SVG or JSON.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::cli {

/// A time in which someone held a key or waited for it. Times count from the start of the trace.
struct Span {
  bool held{};  ///< true if the participant held the lease, false if it waited
  Millis from{}, to{};
  FencingToken fence{};  ///< the holder's fence, or 0 for a waiter and for a holder without a fence
  bool began_before{};   ///< whether the span began before the trace did
  bool goes_on{};        ///< whether the span had not ended when the trace did
  bool expired{};        ///< whether the lease expired instead of being released
  Share share{};
  std::optional<std::uint32_t> slot{};
};

/// One row of the drawing: spans of one process, in order and without overlap. A process that holds or waits several
/// times at once gets several tracks.
struct Track {
  std::string who;  ///< the process, in the form "host:pid label"
  std::vector<Span> spans;
};

struct KeyTimeline {
  std::string key;
  std::vector<Track> tracks;
  /// The times of the polls at which the fence showed that a grant had begun and ended since the previous poll.
  std::vector<Millis> unseen;
  /// The start and end of each interval in which the server did not reply.
  std::vector<std::pair<Millis, Millis>> silent;
};

struct Timeline {
  Millis length{};
  std::vector<KeyTimeline> keys;  ///< sorted by the key's name
};

/// Builds a timeline from repeated polls of keys. A hold or a wait that begins and ends between two polls is missed.
/// The start of a span is exact, because the server reports how long each grant or wait has lasted. Its end is known
/// only to within the time between two polls. The same input always gives the same timeline.
class TimelineBuilder {
 public:
  /// Adds the result of polling one key at the time `at`, which must not be before that key's previous poll. The server
  /// read the key at most `margin` before or after `at`. Pass no LeaseInfo if the server did not reply.
  void see(const std::string& key, Millis at, const std::optional<LeaseInfo>&, Millis margin = {});
  Timeline finish(Millis length) const;

 private:
  struct Wait {
    std::string who;
    Millis arrival{};
    Span span;
  };
  struct Hold {
    std::string who;
    Span span;
    std::optional<Millis> remaining{};  // how long the lease had left at the latest poll
  };
  // What the polls of one key have shown so far.
  struct Seen {
    std::optional<Millis> last;          // the time of the latest successful poll
    Millis margin{};                     // by how much the time in `last` may be wrong
    FencingToken fence{};                // the key's fence at the latest successful poll
    std::map<FencingToken, Hold> holds;  // the current holders, by the fence of their grant
    Millis free_from{};                  // the earliest time at which the next holder's span may start
    std::vector<Wait> waits;
    std::vector<std::pair<std::string, Span>> ended_spans;
    std::vector<Millis> unseen;
    std::vector<std::pair<Millis, Millis>> silent;
    bool is_silent{};
  };
  static void end_holds(Seen&, Millis at, Millis margin, const LeaseInfo&);
  static void add_holds(Seen&, Millis at, const LeaseInfo&);
  static void update_waits(Seen&, Millis at, const LeaseInfo&);
  static KeyTimeline timeline_of(const std::string& key, Seen, Millis length);

  std::map<std::string, Seen> keys_;
};

}  // namespace redlease::cli
