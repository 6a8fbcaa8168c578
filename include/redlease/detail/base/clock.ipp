#include "redlease/clock.hpp"

#include "redlease/detail/base/immortal.hpp"
#include "redlease/detail/os/clock.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

class RealClock final : public Clock {
 public:
  Deadline now() const noexcept override { return LeaseClock::now(); }
};

}  // namespace

LeaseClock::time_point LeaseClock::now() noexcept { return time_point(time_since_boot()); }

const Clock& Clock::real() noexcept { return immortal<RealClock>(); }

}  // namespace redlease::inline v0
