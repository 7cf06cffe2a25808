# Tests for the capacity alerts. Run them with `promtool test rules rules_capacity_test.yml`.
rule_files: [rules.yml]
evaluation_interval: 15s
tests:
  # Two edges with 1,000 places each fill up at 5m. 2,500 listeners wait from 10m until a large edge is ready at 30m. Staging is idle.
  - name: a region fills up
    interval: 15s
    input_series:
      - {series: 'rotunda_node_info{job="prod",instance="a",region="eu"}', values: '1x160'}
      - {series: 'rotunda_ready{job="prod",instance="a"}', values: '1x160'}
      - {series: 'rotunda_listeners_limit{job="prod",instance="a"}', values: '1000x160'}
      - {series: 'rotunda_listeners_waiting{job="prod",instance="a"}', values: '0x39 2000x79 0x40'}
      - {series: 'rotunda_load_ratio{job="prod",instance="a"}', values: '1x39 3x79 1x40'}
      - {series: 'rotunda_joins_total{job="prod",instance="a",result="ok"}', values: '0+10x160'}
      - {series: 'rotunda_joins_total{job="prod",instance="a",result="busy"}', values: '0x160'}
      - {series: 'rotunda_joins_total{job="prod",instance="a",result="referred"}', values: '0+100x160'}
      - {series: 'rotunda_joins_total{job="prod",instance="a",result="waiting"}', values: '0+100x160'}
      - {series: 'rotunda_waits_total{job="prod",instance="a",outcome="entered"}', values: '0+10x160'}
      - {series: 'rotunda_waits_total{job="prod",instance="a",outcome="left"}', values: '0x40 10+10x78 790x40'}
      - {series: 'rotunda_node_info{job="prod",instance="b",region="eu"}', values: '1x160'}
      - {series: 'rotunda_ready{job="prod",instance="b"}', values: '1x160'}
      - {series: 'rotunda_listeners_limit{job="prod",instance="b"}', values: '1000x160'}
      - {series: 'rotunda_listeners_waiting{job="prod",instance="b"}', values: '0x39 500x79 0x40'}
      - {series: 'rotunda_load_ratio{job="prod",instance="b"}', values: '0.5x19 0.8x19 1.5x79 1x40'}
      - {series: 'rotunda_node_info{job="prod",instance="c",region="eu"}', values: '_x120 1x40'}
      - {series: 'rotunda_ready{job="prod",instance="c"}', values: '_x120 1x40'}
      - {series: 'rotunda_listeners_limit{job="prod",instance="c"}', values: '_x120 4000x40'}
      - {series: 'rotunda_listeners_waiting{job="prod",instance="c"}', values: '_x120 0x40'}
      - {series: 'rotunda_load_ratio{job="prod",instance="c"}', values: '_x120 0.625x40'}
      - {series: 'rotunda_node_info{job="staging",instance="a",region="eu"}', values: '1x160'}
      - {series: 'rotunda_ready{job="staging",instance="a"}', values: '1x160'}
      - {series: 'rotunda_listeners_limit{job="staging",instance="a"}', values: '9000x160'}
      - {series: 'rotunda_listeners_waiting{job="staging",instance="a"}', values: '0x160'}
      - {series: 'rotunda_load_ratio{job="staging",instance="a"}', values: '0x160'}
    alert_rule_test:
      - {eval_time: 6m, alertname: RotundaCapacityLow}
      - eval_time: 8m
        alertname: RotundaCapacityLow
        exp_alerts:
          - exp_labels: {severity: ticket, job: prod, region: eu}
            exp_annotations: {summary: "Demand in eu is 90% of its capacity", runbook: docs/runbooks/RotundaCapacityLow.md}
      - {eval_time: 10m45s, alertname: RotundaListenersWaiting}
      - eval_time: 11m
        alertname: RotundaListenersWaiting
        exp_alerts: &waiting
          - exp_labels: {severity: page, job: prod, region: eu}
            exp_annotations:
              summary: "2500 listener(s) are waiting for a place in eu; add 4 edge(s) with 1000 places each"
              runbook: docs/runbooks/RotundaListenersWaiting.md
      - {eval_time: 29m45s, alertname: RotundaListenersWaiting, exp_alerts: *waiting}
      - {eval_time: 29m45s, alertname: RotundaJoinsFail}
      - {eval_time: 30m30s, alertname: RotundaListenersWaiting}
      - {eval_time: 30m30s, alertname: RotundaCapacityLow}
    promql_expr_test:
      # Referrals and waits do not spend the error budget, but abandoned waits do.
      - {eval_time: 9m, expr: 'rotunda:joins:failed_ratio_5m + 0', exp_samples: [{labels: '{job="prod"}', value: 0}]}
      - {eval_time: 25m, expr: 'rotunda:joins:failed_ratio_5m + 0', exp_samples: [{labels: '{job="prod"}', value: 0.5}]}
      - eval_time: 31m
        expr: rotunda:capacity:edges_needed + 0
        exp_samples: [{labels: '{job="prod",region="eu"}', value: 0}, {labels: '{job="staging",region="eu"}', value: 0}]
  # The region has places, but one node has a line: first for 15 s, and later for minutes, with one failed scrape.
  - name: a line beside free places
    interval: 15s
    input_series:
      - {series: 'rotunda_node_info{job="prod",instance="a",region="eu"}', values: '1x40'}
      - {series: 'rotunda_ready{job="prod",instance="a"}', values: '1x40'}
      - {series: 'rotunda_listeners_limit{job="prod",instance="a"}', values: '1000x40'}
      - {series: 'rotunda_load_ratio{job="prod",instance="a"}', values: '0.5x40'}
      - {series: 'rotunda_listeners_waiting{job="prod",instance="a"}', values: '0x3 9 9 0x13 3x7 stale 3x11'}
    alert_rule_test:
      - eval_time: 7m15s
        alertname: RotundaListenersWaiting
        exp_alerts:
          - exp_labels: {severity: page, job: prod, region: eu}
            exp_annotations: {summary: "3 listener(s) are waiting for a place in eu", runbook: docs/runbooks/RotundaListenersWaiting.md}
    promql_expr_test:
      - {eval_time: 5m, expr: 'max_over_time(ALERTS{alertname="RotundaListenersWaiting",alertstate="firing"}[5m])', exp_samples: []}
  - name: a draining node has no capacity
    interval: 1m
    input_series:
      - {series: 'rotunda_node_info{job="prod",instance="a",region="eu"}', values: '1x5'}
      - {series: 'rotunda_ready{job="prod",instance="a"}', values: '1x5'}
      - {series: 'rotunda_listeners_limit{job="prod",instance="a"}', values: '1000x5'}
      - {series: 'rotunda_load_ratio{job="prod",instance="a"}', values: '0.6x5'}
      - {series: 'rotunda_node_info{job="prod",instance="b",region="eu"}', values: '1x5'}
      - {series: 'rotunda_ready{job="prod",instance="b"}', values: '1 0x4'}
      - {series: 'rotunda_listeners_limit{job="prod",instance="b"}', values: '1000x5'}
      - {series: 'rotunda_load_ratio{job="prod",instance="b"}', values: '0.6x5'}
    alert_rule_test:
      - eval_time: 4m
        alertname: RotundaCapacityLow
        exp_alerts:
          - exp_labels: {severity: ticket, job: prod, region: eu}
            exp_annotations: {summary: "Demand in eu is 120% of its capacity", runbook: docs/runbooks/RotundaCapacityLow.md}
