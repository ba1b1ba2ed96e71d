# For promtool test rules: critical problems page within seconds, and nothing else does.
rule_files: [../../../packaging/prometheus/meridian.rules.yml]
evaluation_interval: 1s
tests:
  - interval: 5s
    input_series:
      - series: 'meridian_problems{job="meridian", instance="us", code="location_lost", severity="critical", location="japaneast"}'
        values: _ 1x5
      - series: 'meridian_problems{job="meridian", instance="eu", code="location_lost", severity="critical", location="japaneast"}'
        values: _ _ 1x4
      - series: 'meridian_problems{job="meridian", instance="eu", code="primary_unclear", severity="critical", profile="pay"}'
        values: _ 1x5
      - series: 'meridian_problems{job="meridian", instance="eu", code="unassigned", severity="warning"}'
        values: 1x6
      # Only one scrape sees this problem.
      - series: 'meridian_problems{job="meridian", instance="eu", code="no_plan", severity="critical"}'
        values: _ 1 stale
    alert_rule_test:
      - {eval_time: 10s, alertname: MeridianCriticalProblem}
      - eval_time: 11s
        alertname: MeridianCriticalProblem
        exp_alerts:
          - exp_labels: {severity: critical, job: meridian, code: location_lost, location: japaneast}
            exp_annotations:
              summary: Critical problem location_lost in japaneast
              description: 'See the cause and the next step: meridian status'
              runbook: docs/reference/status-codes.md
          - exp_labels: {severity: critical, job: meridian, code: primary_unclear, profile: pay}
            exp_annotations:
              summary: Critical problem primary_unclear of pay
              description: 'See the cause and the next step: meridian status'
              runbook: docs/reference/status-codes.md
  - interval: 5s
    input_series:
      - {series: 'up{job="meridian", instance="us"}', values: 0x12}
      - {series: 'up{job="meridian", instance="eu"}', values: 1x5 0x6}
    alert_rule_test:
      - {eval_time: 44s, alertname: MeridianAllNodesDown}
      - eval_time: 45s
        alertname: MeridianAllNodesDown
        exp_alerts:
          - exp_labels: {severity: critical, job: meridian}
            exp_annotations:
              summary: No node is responding
              description: Check the nodes, and the network between them and Prometheus
              runbook: docs/operate/runbooks.md#a-region-is-lost
