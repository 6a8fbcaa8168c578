# Alerting rules for Prometheus over what Metrics counts: see metrics.md. Thresholds are to be fitted to your leases.
groups:
  - name: redlease
    rules:
      - alert: LeaseLostByDeadline
        expr: sum by (job, instance) (increase(redlease_losses_total{cause="deadline"}[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not keep a lease that it was working under"
      - alert: LeaseVanished
        expr: sum by (job, instance) (increase(redlease_losses_total{cause=~"gone|taken"}[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The server no longer had a lease of {{ $labels.instance }}: evicted, flushed, failed over, or broken by hand"
      - alert: RenewalsComeLate
        # Half a second of the default ttl's 30 s: the next hiccup loses leases.
        expr: histogram_quantile(0.01, sum by (job, le) (rate(redlease_renewal_slack_seconds_bucket[10m]))) < 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the renewals of {{ $labels.job }} come less than 0.5 s before the deadline"
      - alert: LeaseOutcomesUnknown
        expr: sum by (job) (rate(redlease_unknown_outcomes_total[10m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} sends requests that are never answered"
      - alert: LeaseServerAway
        # A quorum goes on without it, so nobody else notices.
        expr: >-
          sum by (job, instance, server) (increase(redlease_server_connects_total{outcome="failed"}[2m])) > 0
          unless sum by (job, instance, server) (increase(redlease_server_connects_total{outcome="ok"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not reached {{ $labels.server }} for 5 minutes"
      - alert: LeaseWaitersNotWoken
        # Each Client counts once, often before the first scrape, and increase() would not see that.
        expr: sum by (job) (redlease_polling_total) > 0
        labels: {severity: warning}
        annotations:
          summary: "Waiters of {{ $labels.job }} can not be woken (see docs/acl.md), so each hand-over takes as long as they pause"
      - alert: LeaseProcessStalls
        # Each Client counts the same pause: with several in a process, raise the 5 s.
        expr: sum by (job, instance) (increase(redlease_stalled_seconds_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stood still for up to {{ $value | humanizeDuration }} of the last 10 minutes"
