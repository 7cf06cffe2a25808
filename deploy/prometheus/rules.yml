# Alerting rules for a Rotunda mesh. Scrape every node's /metrics (admin.listen) as one job. Each alert has a runbook in docs/runbooks.
groups:
  # Error ratios for the service level objectives. Paging alerts use the 5-minute and 1-hour windows. Ticket alerts use the
  # 2-hour and 1-day windows.
  - name: rotunda-objectives
    rules:
      - record: rotunda:joins:failed_ratio_5m
        expr: sum(rate(rotunda_joins_total{result=~"busy|failed"}[5m])) / sum(rate(rotunda_joins_total{result=~"ok|busy|failed"}[5m]))
      # The share of program time that was lost to gaps, measured at the receiving nodes. One frame is 20 ms.
      - record: rotunda:program:gap_ratio_5m
        expr: sum(rate(rotunda_program_gap_seconds_sum[5m])) / (sum(rate(rotunda_program_gap_seconds_sum[5m])) + 0.02 * sum(rate(rotunda_frame_age_seconds_count[5m])))
      - record: rotunda:enforcement:late_ratio_5m
        expr: 1 - sum(rate(rotunda_enforcement_seconds_bucket{le="0.25"}[5m])) / sum(rate(rotunda_enforcement_seconds_count[5m]))
      - record: rotunda:log:away_ratio_5m
        expr: 1 - avg(avg_over_time(rotunda_log_available[5m]))
      - record: rotunda:joins:failed_ratio_1h
        expr: sum(rate(rotunda_joins_total{result=~"busy|failed"}[1h])) / sum(rate(rotunda_joins_total{result=~"ok|busy|failed"}[1h]))
      # The share of program time that was lost to gaps, measured at the receiving nodes. One frame is 20 ms.
      - record: rotunda:program:gap_ratio_1h
        expr: sum(rate(rotunda_program_gap_seconds_sum[1h])) / (sum(rate(rotunda_program_gap_seconds_sum[1h])) + 0.02 * sum(rate(rotunda_frame_age_seconds_count[1h])))
      - record: rotunda:enforcement:late_ratio_1h
        expr: 1 - sum(rate(rotunda_enforcement_seconds_bucket{le="0.25"}[1h])) / sum(rate(rotunda_enforcement_seconds_count[1h]))
      - record: rotunda:log:away_ratio_1h
        expr: 1 - avg(avg_over_time(rotunda_log_available[1h]))
      - record: rotunda:joins:failed_ratio_2h
        expr: sum(rate(rotunda_joins_total{result=~"busy|failed"}[2h])) / sum(rate(rotunda_joins_total{result=~"ok|busy|failed"}[2h]))
      # The share of program time that was lost to gaps, measured at the receiving nodes. One frame is 20 ms.
      - record: rotunda:program:gap_ratio_2h
        expr: sum(rate(rotunda_program_gap_seconds_sum[2h])) / (sum(rate(rotunda_program_gap_seconds_sum[2h])) + 0.02 * sum(rate(rotunda_frame_age_seconds_count[2h])))
      - record: rotunda:enforcement:late_ratio_2h
        expr: 1 - sum(rate(rotunda_enforcement_seconds_bucket{le="0.25"}[2h])) / sum(rate(rotunda_enforcement_seconds_count[2h]))
      - record: rotunda:log:away_ratio_2h
        expr: 1 - avg(avg_over_time(rotunda_log_available[2h]))
      - record: rotunda:joins:failed_ratio_1d
        expr: sum(rate(rotunda_joins_total{result=~"busy|failed"}[1d])) / sum(rate(rotunda_joins_total{result=~"ok|busy|failed"}[1d]))
      # The share of program time that was lost to gaps, measured at the receiving nodes. One frame is 20 ms.
      - record: rotunda:program:gap_ratio_1d
        expr: sum(rate(rotunda_program_gap_seconds_sum[1d])) / (sum(rate(rotunda_program_gap_seconds_sum[1d])) + 0.02 * sum(rate(rotunda_frame_age_seconds_count[1d])))
      - record: rotunda:enforcement:late_ratio_1d
        expr: 1 - sum(rate(rotunda_enforcement_seconds_bucket{le="0.25"}[1d])) / sum(rate(rotunda_enforcement_seconds_count[1d]))
      - record: rotunda:log:away_ratio_1d
        expr: 1 - avg(avg_over_time(rotunda_log_available[1d]))
  - name: rotunda
    rules:
      # The objective is 99.9 %. A burn rate of 14.4 uses 2 % of the monthly error budget in an hour.
      - alert: RotundaJoinsFail
        expr: rotunda:joins:failed_ratio_5m > 14.4 * 0.001 and rotunda:joins:failed_ratio_1h > 14.4 * 0.001
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of attempts to listen or speak are failing"
          runbook: docs/runbooks/RotundaJoinsFail.md
      - alert: RotundaLogUnavailable
        expr: min by (instance) (rotunda_log_available) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the control log, so it cannot commit decisions"
          runbook: docs/runbooks/RotundaLogUnavailable.md
      - alert: RotundaLogDamaged
        expr: increase(rotunda_log_damaged_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} found a damaged room log and cannot repair it"
          runbook: docs/runbooks/RotundaLogDamaged.md
      - alert: RotundaEnforcementSlow
        expr: histogram_quantile(0.99, sum by (le) (rate(rotunda_enforcement_seconds_bucket[10m]))) > 0.25
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "A mute takes {{ $value | humanizeDuration }} to take effect (p99; the target is 250 ms)"
          runbook: docs/runbooks/RotundaEnforcementSlow.md
      - alert: RotundaCertificateExpires
        expr: (rotunda_cert_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The {{ $labels.cert }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/runbooks/RotundaCertificateExpires.md
      # The 10-minute delay gives a new node time to obtain its first certificate.
      - alert: RotundaCertificateMissing
        expr: rotunda_cert_missing > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no certificate for {{ $value }} of its host names, so browsers cannot connect to them"
          runbook: docs/runbooks/RotundaCertificateMissing.md
      - alert: RotundaReloadFailed
        expr: rotunda_config_reload_successful == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} failed to reload its configuration"
          runbook: docs/runbooks/RotundaReloadFailed.md
  # Burn-rate alerts for the monthly error budgets. A burn rate of 14.4 (2 % of the budget in an hour) pages. A burn rate of 3
  # (10 % in a day) opens a ticket.
  - name: rotunda-budgets
    rules:
      - alert: RotundaJoinsBudget
        expr: rotunda:joins:failed_ratio_2h > 3 * 0.001 and rotunda:joins:failed_ratio_1d > 3 * 0.001
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of joins failed in the last two hours, and the one-day failure rate is over budget"
          runbook: docs/runbooks/RotundaJoinsBudget.md
      - alert: RotundaProgramGaps
        expr: rotunda:program:gap_ratio_5m > 14.4 * 0.001 and rotunda:program:gap_ratio_1h > 14.4 * 0.001
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of program audio is lost to gaps"
          runbook: docs/runbooks/RotundaProgramGaps.md
      - alert: RotundaProgramBudget
        expr: rotunda:program:gap_ratio_2h > 3 * 0.001 and rotunda:program:gap_ratio_1d > 3 * 0.001
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of program audio was lost to gaps in the last two hours, and the one-day rate is over budget"
          runbook: docs/runbooks/RotundaProgramBudget.md
      - alert: RotundaEnforcementBudget
        expr: rotunda:enforcement:late_ratio_2h > 3 * 0.01 and rotunda:enforcement:late_ratio_1d > 3 * 0.01
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of mutes and removals take more than 250 ms to take effect"
          runbook: docs/runbooks/RotundaEnforcementBudget.md
      - alert: RotundaLogBudget
        expr: rotunda:log:away_ratio_2h > 3 * 0.001 and rotunda:log:away_ratio_1d > 3 * 0.001
        labels: {severity: ticket}
        annotations:
          summary: "The control log was unavailable for {{ $value | humanizePercentage }} of the last two hours"
          runbook: docs/runbooks/RotundaLogBudget.md
      - alert: RotundaMemberDead
        expr: max by (region) (rotunda_members{state="dead"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} node(s) in {{ $labels.region }} are considered dead by the other nodes"
          runbook: docs/runbooks/RotundaMemberDead.md
      - alert: RotundaLogSplit
        expr: max by (instance) (rotunda_log_others) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} uses a different control log from {{ $value }} other node(s) in its mesh, so they cannot see each other's rooms"
          runbook: docs/runbooks/RotundaLogSplit.md
      - alert: RotundaLogNearlyFull
        expr: max by (instance) (rotunda_log_size_bytes / (rotunda_log_size_max_bytes > 0)) > 0.8
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The control log of {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its size limit"
          runbook: docs/runbooks/RotundaLogNearlyFull.md
      - alert: RotundaRecordingFails
        expr: sum by (instance) (increase(rotunda_recordings_failed_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} failed to record one or more rooms"
          runbook: docs/runbooks/RotundaRecordingFails.md
      - alert: RotundaRecordingsUnderReplicated
        expr: max by (instance) (rotunda_recordings_under_replicated) > 0
        for: 20m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has the only copy of {{ $value }} recordings"
          runbook: docs/runbooks/RotundaRecordingsUnderReplicated.md
      - alert: RotundaRecordingsUnknown
        expr: max by (instance) (rotunda_recordings_unknown) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps {{ $value }} recordings that are unknown to the control log"
          runbook: docs/runbooks/RotundaRecordingsUnknown.md
      - alert: RotundaRecordingStoreFails
        expr: max by (instance) (rotunda_recordings_store_failing) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot write to the bucket for recordings"
          runbook: docs/runbooks/RotundaRecordingStoreFails.md
      - alert: RotundaClockSkew
        expr: max by (instance) (abs(rotunda_clock_skew_seconds)) > 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the other nodes by {{ $value | humanizeDuration }}"
          runbook: docs/runbooks/RotundaClockSkew.md
      - alert: RotundaWebhookFails
        expr: max by (instance) (rotunda_webhook_failing_seconds) > 900
        labels: {severity: ticket}
        annotations:
          summary: "A webhook endpoint has accepted no messages from {{ $labels.instance }} for {{ $value | humanizeDuration }}"
          runbook: docs/runbooks/RotundaWebhookFails.md
      - alert: RotundaDiskFull
        expr: max by (instance) (rotunda_log_disk_full) > 0
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or failing, so the node has stopped serving the control log"
          runbook: docs/runbooks/RotundaDiskFull.md
