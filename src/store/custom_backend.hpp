#pragma once
// Lets the loops use a store that has only blocking calls.
#include "engine.hpp"

namespace redlease::inline v0::detail {

// The store's call that a request stands for.
Renewal call_store(LeaseStore&, const RenewRequest&, const Limits&);
Released call_store(LeaseStore&, const ReleaseRequest&, const Limits&);

// For a store of the program's own, which must outlive the engine. It is called on the caller's thread, and for
// renewals on one worker thread. A slow call delays the renewals behind it, but no loss is signalled late.
void set_up_custom_store(Engine&, LeaseStore&);

}  // namespace redlease::inline v0::detail
