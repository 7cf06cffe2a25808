# Tests for meshes that share one Prometheus. Run them with `promtool test rules rules_meshes_test.yml`.
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
  # Production loses the region eu, and with it the control log. Staging reaches its own eu, but its probe hears nothing there.
  - name: an outage in one mesh neither hides nor is hidden by the other
    interval: 1m
    input_series:
      - {series: 'rotunda_isolated{job="prod",instance="a"}', values: '0x5'}
      - {series: 'rotunda_log_available{job="prod",instance="a"}', values: '0x5'}
      - {series: 'rotunda_peer_missing{job="prod",instance="a",peer="eu-1",peer_region="eu",role="control"}', values: '1x5'}
      - {series: 'rotunda_region_reachable_nodes{job="prod",instance="a",peer_region="eu"}', values: '0x5'}
      - {series: 'rotunda_probe_speaker_success{job="prod-probe",instance="p"}', values: '1x5'}
      - {series: 'rotunda_probe_success{job="prod-probe",instance="p",region="eu"}', values: '0x5'}
      - {series: 'rotunda_isolated{job="staging",instance="a"}', values: '0x5'}
      - {series: 'rotunda_log_available{job="staging",instance="a"}', values: '1x5'}
      - {series: 'rotunda_peer_missing{job="staging",instance="a",peer="eu-9",peer_region="eu",role="control"}', values: '1x5'}
      - {series: 'rotunda_region_reachable_nodes{job="staging",instance="a",peer_region="eu"}', values: '1x5'}
      - {series: 'rotunda_probe_speaker_success{job="staging-probe",instance="p"}', values: '1x5'}
      - {series: 'rotunda_probe_success{job="staging-probe",instance="p",region="eu"}', values: '0x5'}
    alert_rule_test:
      - eval_time: 4m
        alertname: RotundaRegionDown
        exp_alerts:
          - exp_labels: {severity: page, job: prod, region: eu}
            exp_annotations: {summary: "The mesh cannot reach any node in eu", runbook: docs/runbooks/RotundaRegionDown.md}
      - eval_time: 4m
        alertname: RotundaLogDown
        exp_alerts:
          - exp_labels: {severity: page, job: prod}
            exp_annotations: {summary: "No node can write to the control log; missing control nodes: eu-1 in eu", runbook: docs/runbooks/RotundaLogDown.md}
      - eval_time: 4m
        alertname: RotundaProbeFails
        exp_alerts:
          - exp_labels: {severity: page, job: staging, region: eu}
            exp_annotations: {summary: "The probe's listener in eu does not hear the test tone", runbook: docs/runbooks/RotundaProbeFails.md}
  # The targets of one mesh fail, and those of another disappear. A job that existed only briefly, and one that is no mesh, never page.
  - name: meshes cannot be scraped while another can
    interval: 1m
    input_series:
      - {series: 'rotunda_build_info{job="healthy",instance="a"}', values: '1x90'}
      - {series: 'up{job="healthy",instance="a"}', values: '1x90'}
      - {series: 'rotunda_build_info{job="down",instance="b"}', values: '1x14 stale'}
      - {series: 'up{job="down",instance="b"}', values: '1x14 0x75'}
      - {series: 'rotunda_build_info{job="gone",instance="c"}', values: '1x14 stale'}
      - {series: 'up{job="gone",instance="c"}', values: '1x14 stale'}
      - {series: 'rotunda_build_info{job="renamed",instance="d"}', values: '1x2 stale'}
      - {series: 'up{job="renamed",instance="d"}', values: '1x2 stale'}
      - {series: 'up{job="other",instance="e"}', values: '0x90'}
    alert_rule_test:
      - {eval_time: 14m, alertname: RotundaNoMetrics}
      - eval_time: 17m
        alertname: RotundaNoMetrics
        exp_alerts:
          - &down
            exp_labels: {severity: page, job: down}
            exp_annotations: {summary: "Prometheus cannot scrape any node of down", runbook: docs/runbooks/RotundaNoMetrics.md}
          - exp_labels: {severity: page, job: gone}
            exp_annotations: {summary: "Prometheus cannot scrape any node of gone", runbook: docs/runbooks/RotundaNoMetrics.md}
      - {eval_time: 90m, alertname: RotundaNoMetrics, exp_alerts: [*down]}
