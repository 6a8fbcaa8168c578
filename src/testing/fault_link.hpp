#pragma once
#include <poll.h>

#include <string>
#include <string_view>
#include <vector>

#include "command_names.hpp"
#include "fault_pipe.hpp"
#include "sockets.hpp"

namespace redlease::inline v0::detail {

/// One connection through a FaultProxy. Lives on the proxy's thread.
class FaultLink {
 public:
  FaultLink(TestFd client, const ServerAddress& target, const Faults&);

  void set(const Faults&);
  FaultPipe& up() { return up_; }
  FaultPipe& down() { return down_; }
  void cut();

  /// Adds the sockets to wait for; returns the time to wait for.
  TestTime prepare(std::vector<pollfd>&) const;
  /// Moves all that can be moved now.
  void pump();

  FaultProxy::Stats stats() const;
  /// Closed towards both sides: stats() stay as they are.
  bool over() const { return cut_ && down_.has_ended(); }
  void reset_at_cut(bool reset) { reset_ = reset; }

 private:
  void receive();
  bool must_cut_at(std::string_view bytes);
  void pass_on_ends();

  TestFd client_;
  TestFd server_;
  FaultPipe up_;
  FaultPipe down_;
  bool reset_{};
  std::vector<std::string> cut_at_;
  CommandNames commands_;  // read only if there is one to cut at
  bool cut_{};
};

}  // namespace redlease::inline v0::detail
