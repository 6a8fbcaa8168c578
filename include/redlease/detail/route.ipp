// The sources in route/.
#include "redlease/detail/route/cluster/cluster_topology.ipp"
#include "redlease/detail/route/cluster/membership.ipp"
#include "redlease/detail/route/cluster/slot_refresher.ipp"
#include "redlease/detail/route/cluster/slots.ipp"
#include "redlease/detail/route/sentinel/primary_dialer.ipp"
#include "redlease/detail/route/sentinel/primary_tracker.ipp"
#include "redlease/detail/route/sentinel/sentinel_query.ipp"
#include "redlease/detail/route/sentinel/sentinels.ipp"
