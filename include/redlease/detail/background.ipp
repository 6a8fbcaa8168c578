// The sources in background/.
#include "redlease/detail/background/answered_records.ipp"
#include "redlease/detail/background/dispatcher.ipp"
#include "redlease/detail/background/exit_delay.ipp"
#include "redlease/detail/background/notifier.ipp"
#include "redlease/detail/background/renewer.ipp"
#include "redlease/detail/background/renewer_requests.ipp"
#include "redlease/detail/background/renewer_step.ipp"
#include "redlease/detail/background/withdrawals.ipp"
