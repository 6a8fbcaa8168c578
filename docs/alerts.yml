# Alerting rules for Prometheus over what Metrics counts: see metrics.md. Thresholds are to be fitted to your leases.
groups:
  - name: redlease
    rules:
      # The series of a group appear with its first lease. If that lease is lost before the next scrape, the counter starts at 1,
      # and increase() sees nothing. So the three rules for losses use the time of the last loss, and fire for ten minutes,
      # even if the process has ended since. Work that obeys its stop token releases the lease just before it would be lost.
      # That work was cut short all the same, so a stop request counts like a loss.
      - alert: LeaseLostByDeadline
        # A lease is also given up if its own program cancels a write in flight, as at a shutdown. That is no fault, so the cause
        # unknown_write counts only in a process and group in which a write has stayed unknown without being cancelled.
        expr: >-
          time() - max by (job, instance, group) (max_over_time(redlease_last_loss_timestamp_seconds{cause="deadline"}[10m])) < 600
          or time() - max by (job, instance, group) (max_over_time(redlease_last_stop_request_timestamp_seconds{cause="deadline"}[10m])) < 600
          or (time() - max by (job, instance, group) (max_over_time(redlease_last_loss_timestamp_seconds{cause="unknown_write"}[10m])) < 600
          and on (job, instance, group) max_over_time(redlease_write_failures_total{outcome="unknown"}[10m]) > 0)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not keep a lease that it was working under{{ with $labels.group }} (group {{ . }}){{ end }}"
      - alert: LeaseVanished
        expr: time() - max by (job, instance, group) (max_over_time(redlease_last_loss_timestamp_seconds{cause=~"gone|taken"}[10m])) < 600
        labels: {severity: critical}
        annotations:
          summary: "The server no longer had a lease of {{ $labels.instance }}{{ with $labels.group }} (group {{ . }}){{ end }}: evicted, flushed, failed over, or broken by hand"
      - alert: LeaseLostByHang
        expr: >-
          time() - max by (job, instance, group, cause) (max_over_time(redlease_last_loss_timestamp_seconds{cause=~"max_hold|no_progress"}[10m])) < 600
          or time() - max by (job, instance, group, cause) (max_over_time(redlease_last_stop_request_timestamp_seconds{cause="no_progress"}[10m])) < 600
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not keep a lease because of {{ $labels.cause }}{{ with $labels.group }} (group {{ . }}){{ end }}: its work hangs, or is too slow"
      - alert: LeaseHeldTooLong
        # Leases with long_lived are not in this gauge. metrics.md shows how to give a group of long jobs another limit.
        expr: max by (job, instance, group) (redlease_oldest_held_seconds) > 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has held a lease for {{ $value | humanizeDuration }}{{ with $labels.group }} (group {{ . }}){{ end }}. Its work may hang: see `redlease ls --sort age`. If it is a leader, set long_lived"
      # A critical alert about calls means that they fail now, and it ends by itself within minutes. A gauge of failures keeps its
      # value until the process calls again, so the two critical rules use it only while it changes. What is known only of a
      # process's last calls is left to the two warnings after them.
      - alert: LeaseAcquiresFail
        # The first half finds a busy service of whose calls only some fail. The second half finds a process whose attempts keep
        # failing, also if it waits without a limit. A short outage raises neither.
        expr: >-
          sum by (job, group) (rate(redlease_acquire_calls_total{outcome=~"unknown|unavailable"}[2m]))
          > 0.01 * sum by (job, group) (rate(redlease_acquire_calls_total[2m]))
          or max by (job, group) (redlease_acquires_failing_seconds and changes(redlease_acquires_failing_seconds[2m]) > 0) > 60
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Acquires of {{ $labels.job }}{{ with $labels.group }} (group {{ . }}){{ end }} fail: the server is unreachable, or refuses them. The log's lines `unavailable` and `unknown` say why"
      - alert: LeaseWaitsTimeOut
        # This rule has the same two halves as LeaseAcquiresFail. The second half stays silent while any process that has waited
        # in the last two minutes gets the lease, since replicas may compete for a task that only one of them needs to do.
        expr: >-
          sum by (job, group) (rate(redlease_acquire_calls_total{outcome="wait_timed_out"}[2m]))
          > 0.01 * sum by (job, group) (rate(redlease_acquire_calls_total[2m]))
          or (min by (job, group) (redlease_waits_failing_seconds and changes(redlease_wait_duration_seconds_count[2m]) > 0) > 60
          and on (job, group) changes(redlease_waits_failing_seconds[2m]) > 0)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Waits of {{ $labels.job }}{{ with $labels.group }} (group {{ . }}){{ end }} end without the lease. A holder may hang: see `redlease ls --sort waiters`. If the callers are standbys, set long_lived"
      - alert: LeaseLastAcquiresFailed
        # This rule and the next also find a process that calls seldom. They end when a call works, or two hours after the last one.
        expr: max by (job, instance, group) (redlease_acquires_failing_seconds and changes(redlease_acquires_failing_seconds[2h]) > 0) > 60
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The last acquires of {{ $labels.instance }}{{ with $labels.group }} (group {{ . }}){{ end }} have failed, and none has worked since. Its log says why"
      - alert: LeaseLastWaitsTimedOut
        expr: min by (job, group) (redlease_waits_failing_seconds and changes(redlease_wait_duration_seconds_count[2h]) > 0) > 60
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The last waits of {{ $labels.job }}{{ with $labels.group }} (group {{ . }}){{ end }} have ended without the lease. To see whether it is still held, run `redlease ls --sort age`"
      - alert: LeaseWaitersStuck
        # Waits with long_lived and those of run_once are not in this gauge. Raise the limit if your holders may take longer.
        expr: max by (job, group) (redlease_oldest_wait_seconds) > 300
        labels: {severity: warning}
        annotations:
          summary: "A caller in {{ $labels.job }}{{ with $labels.group }} (group {{ . }}){{ end }} has waited for more than 5 minutes. A holder may hang: see `redlease ls --sort waiters`. If the caller is a standby, set long_lived"
      - alert: RenewalsComeLate
        # Half a second of the default ttl's 30 s: the next hiccup loses leases. The rule counts them, because a quantile would
        # be swamped by the early renewals of healthy guards.
        expr: sum by (job, group) (increase(redlease_renewal_slack_seconds_bucket{le="0.5"}[10m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Renewals of {{ $labels.job }}{{ with $labels.group }} (group {{ . }}){{ end }} have come less than 0.5 s before the deadline"
      - alert: LeaseOutcomesUnknown
        # The window is shorter than `for`, so that one short outage raises no alert.
        expr: sum by (job, group) (rate(redlease_unknown_outcomes_total[4m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} sends requests that are never answered{{ with $labels.group }} (group {{ . }}){{ end }}"
      - alert: LeaseServerAway
        # A quorum goes on without the server, so nobody else notices. A server that has left a cluster is never tried again,
        # so the alert also ends two hours after the last attempt.
        expr: redlease_server_failing_seconds > 180 and changes(redlease_server_failing_seconds[2h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not reached {{ $labels.server }} for {{ $value | humanizeDuration }}"
      - alert: LeaseWaitersNotWoken
        # Each Client counts once, often before the first scrape, and increase() would not see that.
        expr: sum by (job) (redlease_polling_total) > 0
        labels: {severity: warning}
        annotations:
          summary: "Waiters of {{ $labels.job }} can not be woken (see docs/acl.md), so each hand-over takes as long as they pause"
      - alert: LeaseServerMayEvict
        # A Client checks this when it first connects, so the alert ends only after the policy is fixed and the service restarts.
        expr: sum by (job) (redlease_eviction_risks_total) > 0
        labels: {severity: warning}
        annotations:
          summary: "A server of {{ $labels.job }} may evict leases that are held. Run redlease doctor for the remedy"
      - alert: LeaseProcessStalls
        # Each Client counts the same pause: with several in a process, raise the 5 s.
        expr: sum by (job, instance) (increase(redlease_stalled_seconds_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stood still for up to {{ $value | humanizeDuration }} of the last 10 minutes"
  # These series do not come from Metrics, but from the script check-job in cookbook/cron-job.md.
  - name: redlease-jobs
    rules:
      - alert: JobHasNoRecentSuccess
        # 84 is the exit status of `redlease show --max-age` if the last success is too old, or if there is none.
        expr: count by (name) (redlease_job_check_status == 84)
        labels: {severity: critical}
        annotations:
          summary: "The job {{ $labels.name }} has not succeeded in time: see `redlease show {{ $labels.name }}`"
      - alert: JobCheckFails
        # Any other failure, such as an unreachable server, means that the state of the job is unknown.
        expr: max by (name, instance) (redlease_job_check_status != 0 and redlease_job_check_status != 84)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot check the job {{ $labels.name }}: redlease exits with {{ $value }}"
      - alert: JobCheckStopped
        # node_exporter keeps serving an old file. Looking back for a day also catches a series that has disappeared.
        expr: time() - max by (name) (last_over_time(redlease_job_check_timestamp_seconds[1d])) > 15 * 60
        labels: {severity: warning}
        annotations:
          summary: "Nobody has checked the job {{ $labels.name }} for more than 15 minutes"
