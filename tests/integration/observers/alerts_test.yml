# Tests which alerts of docs/alerts.yml fire for given series of metrics. metrics_text_test.cpp runs this file with `promtool test
# rules`. alerts_table.py tests the same alerts for callers that call more or less often.
rule_files: [../../../docs/alerts.yml]
evaluation_interval: 1m
tests:
  - name: A service that waits at once has counted its only 1 before the first scrape.
    interval: 1m
    input_series:
      - series: redlease_polling_total{job="shop", instance="a"}
        values: 1x240
      - series: redlease_polling_total{job="bank", instance="a"}
        values: 0x240
    alert_rule_test:
      - eval_time: 3h
        alertname: LeaseWaitersNotWoken
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "Waiters of shop can not be woken (see docs/acl.md), so each hand-over takes as long as they pause"

  - name: A loss names its group, also if it is the first that Prometheus hears of that group. Its alert ends.
    interval: 1m
    input_series:
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="a", group="new", cause="deadline"}
        values: _x30 1790x60
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="a", group="well", cause="deadline"}
        values: 0x90
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="without-groups", cause="deadline"}
        values: 0x30 1830x2 stale
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="old-loss-first-scraped-now", cause="deadline"}
        values: _x32 300x60
    alert_rule_test:
      - eval_time: 35m
        alertname: LeaseLostByDeadline
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: a, group: new}
            exp_annotations:
              summary: "a could not keep a lease that it was working under (group new)"
          - exp_labels: {severity: critical, job: shop, instance: without-groups}
            exp_annotations:
              summary: "without-groups could not keep a lease that it was working under"
      - eval_time: 45m
        alertname: LeaseLostByDeadline
        exp_alerts: []

  - name: Only the service whose server may evict is told so.
    interval: 1m
    input_series:
      - series: redlease_eviction_risks_total{job="shop", instance="a"}
        values: 1x240
      - series: redlease_eviction_risks_total{job="bank", instance="a"}
        values: 0x240
    alert_rule_test:
      - eval_time: 3h
        alertname: LeaseServerMayEvict
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "A server of shop may evict leases that are held. Run redlease doctor for the remedy"

  - name: An instance that connects does not hide one that is cut off. A server that is no longer tried is forgotten.
    interval: 1m
    input_series:
      - series: redlease_server_failing_seconds{job="shop", instance="cut-off", server="redis://x:6379/0"}
        values: 0+60x30 1800x130
      - series: redlease_server_failing_seconds{job="shop", instance="well", server="redis://x:6379/0"}
        values: 0x160
    alert_rule_test:
      - eval_time: 30m
        alertname: LeaseServerAway
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: cut-off, server: "redis://x:6379/0"}
            exp_annotations:
              summary: "cut-off has not reached redis://x:6379/0 for 30m 0s"
      - eval_time: 151m
        alertname: LeaseServerAway
        exp_alerts: []

  - name: The warnings about the last calls of a process end after two hours if it never calls again.
    interval: 1m
    input_series:
      - series: redlease_acquires_failing_seconds{job="shop", instance="a", group="import"}
        values: 0x9 300x130
      - series: redlease_waits_failing_seconds{job="shop", instance="a", group="export"}
        values: 0x9 300x130
      - series: redlease_wait_duration_seconds_count{job="shop", instance="a", group="export"}
        values: 1x9 2x130
    alert_rule_test:
      - eval_time: 2h
        alertname: LeaseLastAcquiresFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a, group: import}
            exp_annotations:
              summary: "The last acquires of a (group import) have failed, and none has worked since. Its log says why"
      - eval_time: 2h
        alertname: LeaseLastWaitsTimedOut
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, group: export}
            exp_annotations:
              summary: "The last waits of shop (group export) have ended without the lease. To see whether it is still held, run `redlease ls --sort age`"
    promql_expr_test:
      - expr: ALERTS
        eval_time: 131m
        exp_samples: []

  - name: A late job alerts once for all its monitors, and a server that stays unreachable does not count as fine.
    interval: 1m
    input_series:
      - series: redlease_job_check_status{name="late", instance="a"}
        values: 0x9 84x50
      - series: redlease_job_check_status{name="late", instance="b"}
        values: 0x9 84x50
      - series: redlease_job_check_status{name="well", instance="a"}
        values: 0x60
      - series: redlease_job_check_status{name="cut-off", instance="a"}
        values: 0x9 69x50
      - series: redlease_job_check_status{name="hiccup", instance="a"}
        values: 0x27 69x4 0x27
    alert_rule_test:
      - eval_time: 5m
        alertname: JobHasNoRecentSuccess
        exp_alerts: []
      - eval_time: 30m
        alertname: JobHasNoRecentSuccess
        exp_alerts:
          - exp_labels: {severity: critical, name: late}
            exp_annotations:
              summary: "The job late has not succeeded in time: see `redlease show late`"
      - eval_time: 30m
        alertname: JobCheckFails
        exp_alerts:
          - exp_labels: {severity: warning, name: cut-off, instance: a}
            exp_annotations:
              summary: "a cannot check the job cut-off: redlease exits with 69"

  - name: A monitor that has stopped or disappeared is noticed, unless another one still checks the job.
    interval: 5m
    input_series:
      - series: redlease_job_check_timestamp_seconds{name="stopped", instance="a"}
        values: 0 300 600x22
      - series: redlease_job_check_timestamp_seconds{name="gone", instance="a"}
        values: 0 300 600 stale
      - series: redlease_job_check_timestamp_seconds{name="well", instance="a"}
        values: 0 300 600 stale
      - series: redlease_job_check_timestamp_seconds{name="well", instance="b"}
        values: 0+300x24
    alert_rule_test:
      - eval_time: 20m
        alertname: JobCheckStopped
        exp_alerts: []
      - eval_time: 2h
        alertname: JobCheckStopped
        exp_alerts:
          - exp_labels: {severity: warning, name: stopped}
            exp_annotations:
              summary: "Nobody has checked the job stopped for more than 15 minutes"
          - exp_labels: {severity: warning, name: gone}
            exp_annotations:
              summary: "Nobody has checked the job gone for more than 15 minutes"

  - name: A server that is full or a replica raises an alert after ten healthy minutes, also if the callers wait without a limit.
    interval: 1m
    input_series:
      - series: redlease_acquire_calls_total{job="full", instance="a", outcome="acquired"}
        values: 0+600x10 6000x20
      - series: redlease_acquire_calls_total{job="full", instance="a", outcome="unavailable"}
        values: 0x10 600+600x20
      - series: redlease_acquire_calls_total{job="replica-and-patient-callers", instance="a", outcome="acquired"}
        values: 0+600x10 6000x20
      - series: redlease_acquire_calls_total{job="replica-and-patient-callers", instance="a", outcome="unavailable"}
        values: 0x30
      - series: redlease_acquires_failing_seconds{job="replica-and-patient-callers", instance="a"}
        values: 0x10 59+60x20
    alert_rule_test:
      - eval_time: 10m
        alertname: LeaseAcquiresFail
        exp_alerts: []
      - eval_time: 15m
        alertname: LeaseAcquiresFail
        exp_alerts:
          - exp_labels: {severity: critical, job: full}
            exp_annotations:
              summary: "Acquires of full fail: the server is unreachable, or refuses them. The log's lines `unavailable` and `unknown` say why"
          - exp_labels: {severity: critical, job: replica-and-patient-callers}
            exp_annotations:
              summary: "Acquires of replica-and-patient-callers fail: the server is unreachable, or refuses them. The log's lines `unavailable` and `unknown` say why"

  - name: A holder that hangs raises an alert, whether its waiters give up or not. The healthy group beside it is not named.
    interval: 1m
    input_series:
      - series: redlease_acquire_calls_total{job="shop", instance="a", group="order", outcome="acquired"}
        values: 0+600x10 6000x20
      - series: redlease_acquire_calls_total{job="shop", instance="a", group="order", outcome="wait_timed_out"}
        values: 0x10 348+348x20
      - series: redlease_acquire_calls_total{job="shop", instance="a", group="invoice", outcome="acquired"}
        values: 0+60000x30
      - series: redlease_acquire_calls_total{job="shop", instance="a", group="invoice", outcome="wait_timed_out"}
        values: 0x30
      - series: redlease_oldest_wait_seconds{job="patient", instance="a"}
        values: 0x10 60+60x20
    alert_rule_test:
      - eval_time: 15m
        alertname: LeaseWaitsTimeOut
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, group: order}
            exp_annotations:
              summary: "Waits of shop (group order) end without the lease. A holder may hang: see `redlease ls --sort waiters`. If the callers are standbys, set long_lived"
      - eval_time: 15m
        alertname: LeaseWaitersStuck
        exp_alerts: []
      - eval_time: 16m
        alertname: LeaseWaitersStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: patient}
            exp_annotations:
              summary: "A caller in patient has waited for more than 5 minutes. A holder may hang: see `redlease ls --sort waiters`. If the caller is a standby, set long_lived"

  - name: A holder that hangs is named even if few waits time out, as for one account among 500, or if its callers skip the lease.
    interval: 1m
    input_series:
      - series: redlease_acquire_calls_total{job="bank", instance="a", group="account", outcome="acquired"}
        values: 0+500x10 5499+499x19
      - series: redlease_acquire_calls_total{job="bank", instance="a", group="account", outcome="wait_timed_out"}
        values: 0x10 1+1x19
      - series: redlease_oldest_held_seconds{job="bank", instance="a", group="account"}
        values: 0x10 60+60x9 0x9
      - series: redlease_oldest_held_seconds{job="bank", instance="b", group="account"}
        values: 1x30
      - series: redlease_acquire_calls_total{job="sweeper", instance="a", outcome="busy"}
        values: 0x10 60+60x9 600x9
      - series: redlease_oldest_held_seconds{job="sweeper", instance="b"}
        values: 0x10 60+60x9 stale
    alert_rule_test:
      - eval_time: 15m
        alertname: LeaseHeldTooLong
        exp_alerts: []
      - eval_time: 16m
        alertname: LeaseHeldTooLong
        exp_alerts:
          - exp_labels: {severity: warning, job: bank, instance: a, group: account}
            exp_annotations:
              summary: "a has held a lease for 6m 0s (group account). Its work may hang: see `redlease ls --sort age`. If it is a leader, set long_lived"
          - exp_labels: {severity: warning, job: sweeper, instance: b}
            exp_annotations:
              summary: "b has held a lease for 6m 0s. Its work may hang: see `redlease ls --sort age`. If it is a leader, set long_lived"
      - eval_time: 21m
        alertname: LeaseHeldTooLong
        exp_alerts: []

  - name: A hang that has cost its lease alerts for ten minutes, even if only one scrape saw the loss before the process ended.
    interval: 1m
    input_series:
      - series: redlease_last_loss_timestamp_seconds{job="leader", instance="ended", cause="no_progress"}
        values: 0x19 1190 stale
      - series: redlease_last_loss_timestamp_seconds{job="leader", instance="restarted", cause="no_progress"}
        values: 0x19 1190 0x20
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="a", group="backup", cause="max_hold"}
        values: _x20 1190x20
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="a", group="outage", cause="deadline"}
        values: 0x19 1190x20
    alert_rule_test:
      - eval_time: 19m
        alertname: LeaseLostByHang
        exp_alerts: []
      - eval_time: 20m
        alertname: LeaseLostByHang
        exp_alerts: &hangs
          - exp_labels: {severity: critical, job: leader, instance: ended, cause: no_progress}
            exp_annotations:
              summary: "ended could not keep a lease because of no_progress: its work hangs, or is too slow"
          - exp_labels: {severity: critical, job: leader, instance: restarted, cause: no_progress}
            exp_annotations:
              summary: "restarted could not keep a lease because of no_progress: its work hangs, or is too slow"
          - exp_labels: {severity: critical, job: shop, instance: a, group: backup, cause: max_hold}
            exp_annotations:
              summary: "a could not keep a lease because of max_hold (group backup): its work hangs, or is too slow"
      - eval_time: 29m
        alertname: LeaseLostByHang
        exp_alerts: *hangs
      - eval_time: 30m
        alertname: LeaseLostByHang
        exp_alerts: []

  - name: Work that stops in time alerts like a loss, and only once if the loss follows.
    interval: 1m
    input_series:
      - series: redlease_last_loss_timestamp_seconds{job="leader", instance="polite", cause="no_progress"}
        values: 0x40
      - series: redlease_last_stop_request_timestamp_seconds{job="leader", instance="polite", cause="no_progress"}
        values: 0x19 1190x20
      - series: redlease_last_loss_timestamp_seconds{job="leader", instance="deaf", cause="no_progress"}
        values: 0x19 1191x20
      - series: redlease_last_stop_request_timestamp_seconds{job="leader", instance="deaf", cause="no_progress"}
        values: 0x19 1190x20
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="a", group="new", cause="deadline"}
        values: _x20 0 stale
      - series: redlease_last_stop_request_timestamp_seconds{job="shop", instance="a", group="new", cause="deadline"}
        values: _x20 1190 stale
    alert_rule_test:
      - eval_time: 19m
        alertname: LeaseLostByHang
        exp_alerts: []
      - eval_time: 29m
        alertname: LeaseLostByHang
        exp_alerts:
          - exp_labels: {severity: critical, job: leader, instance: polite, cause: no_progress}
            exp_annotations:
              summary: "polite could not keep a lease because of no_progress: its work hangs, or is too slow"
          - exp_labels: {severity: critical, job: leader, instance: deaf, cause: no_progress}
            exp_annotations:
              summary: "deaf could not keep a lease because of no_progress: its work hangs, or is too slow"
      - eval_time: 29m
        alertname: LeaseLostByDeadline
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: a, group: new}
            exp_annotations:
              summary: "a could not keep a lease that it was working under (group new)"
      - eval_time: 30m
        alertname: LeaseLostByHang
        exp_alerts: []
      - eval_time: 30m
        alertname: LeaseLostByDeadline
        exp_alerts: []

  - name: A lease that was given up after an unknown write alerts, unless its own program has cancelled the write.
    interval: 1m
    input_series:
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="cut-off", group="new", cause="unknown_write"}
        values: _x20 1190 stale
      - series: redlease_write_failures_total{job="shop", instance="cut-off", group="new", outcome="unknown"}
        values: _x20 1 stale
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="without-groups", cause="unknown_write"}
        values: 0x19 1190x20
      - series: redlease_write_failures_total{job="shop", instance="without-groups", outcome="unknown"}
        values: 0x19 1x20
      - series: redlease_last_loss_timestamp_seconds{job="shop", instance="shuts-down", cause="unknown_write"}
        values: 0x19 1190x20
      - series: redlease_write_failures_total{job="shop", instance="shuts-down", outcome="unknown"}
        values: 0x40
      - series: redlease_write_failures_total{job="shop", instance="shuts-down", outcome="cancelled"}
        values: 0x19 1x20
    alert_rule_test:
      - eval_time: 29m
        alertname: LeaseLostByDeadline
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: cut-off, group: new}
            exp_annotations:
              summary: "cut-off could not keep a lease that it was working under (group new)"
          - exp_labels: {severity: critical, job: shop, instance: without-groups}
            exp_annotations:
              summary: "without-groups could not keep a lease that it was working under"
      - eval_time: 30m
        alertname: LeaseLostByDeadline
        exp_alerts: []

  - name: A leader and its standbys with long_lived raise no alert, not even in a rolling restart.
    interval: 1m
    input_series:
      # The leader is replaced after 15 minutes, and its standby restarts under the same name two minutes later.
      - series: redlease_leases_held{job="leader", instance="old"}
        values: 1x15 stale
      - series: redlease_oldest_held_seconds{job="leader", instance="old"}
        values: 0x15 stale
      - series: redlease_last_loss_timestamp_seconds{job="leader", instance="old", cause="no_progress"}
        values: 0x15 stale
      - series: redlease_acquire_calls_total{job="leader", instance="standby", outcome="busy"}
        values: 0+12x15 180 180 0+12x12
      - series: redlease_acquire_calls_total{job="leader", instance="standby", outcome="wait_timed_out"}
        values: 0x30
      - series: redlease_oldest_wait_seconds{job="leader", instance="standby"}
        values: 0x30
      - series: redlease_acquire_calls_total{job="leader", instance="new", outcome="acquired"}
        values: _x16 0 0 1x12
      - series: redlease_leases_held{job="leader", instance="new"}
        values: _x16 0 0 1x12
      - series: redlease_oldest_held_seconds{job="leader", instance="new"}
        values: _x16 0x14
    promql_expr_test:
      # We ignore the first ten minutes. promtool's clock starts at 0, so at first the timestamp 0, which means "no loss yet",
      # looks like a recent loss.
      - expr: last_over_time(ALERTS[19m])
        eval_time: 30m
        exp_samples: []

  - name: A leader with candidates, a job that runs elsewhere, a short outage and a rare timeout are healthy.
    interval: 1m
    input_series:
      - series: redlease_oldest_held_seconds{job="leader", instance="a"}
        values: 0x30
      - series: redlease_waits_in_progress{job="leader", instance="a"}
        values: 2x30
      - series: redlease_oldest_wait_seconds{job="leader", instance="a"}
        values: 0x30
      - series: redlease_acquire_calls_total{job="leader", instance="a", outcome="acquired"}
        values: 1x30
      - series: redlease_acquires_total{job="leader", instance="a", outcome="busy"}
        values: 0+24x30
      - series: redlease_acquire_calls_total{job="skipped", instance="a", outcome="busy"}
        values: 0+60x30
      - series: redlease_acquires_total{job="skipped", instance="a", outcome="busy"}
        values: 0+60x30
      - series: redlease_acquire_calls_total{job="failover", instance="a", outcome="acquired"}
        values: 0+600x30
      - series: redlease_acquire_calls_total{job="failover", instance="a", outcome="unavailable"}
        values: 0x10 200x20
      - series: redlease_acquire_calls_total{job="failover", instance="a", outcome="wait_timed_out"}
        values: 0+1x30
    alert_rule_test:
      - eval_time: 14m
        alertname: LeaseAcquiresFail
        exp_alerts: []
      - eval_time: 14m
        alertname: LeaseWaitsTimeOut
        exp_alerts: []
      - eval_time: 14m
        alertname: LeaseWaitersStuck
        exp_alerts: []
      - eval_time: 30m
        alertname: LeaseAcquiresFail
        exp_alerts: []
      - eval_time: 30m
        alertname: LeaseWaitsTimeOut
        exp_alerts: []
      - eval_time: 30m
        alertname: LeaseWaitersStuck
        exp_alerts: []
