# For promtool test rules: the recording rules for availability and latency. All rates are powers of two
# or their sums, so that the results are exact.
rule_files: [../../../packaging/prometheus/meridian.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'meridian_service_requests_total{profile="shop", location="us", class="2xx", result="ok"}', values: 0+180x10}
      - {series: 'meridian_service_requests_total{profile="shop", location="us", class="4xx", result="ok"}', values: 0+60x10}
      - {series: 'meridian_service_requests_total{profile="shop", location="us", class="5xx", result="maintenance"}', values: 0+600x10}
      - {series: 'meridian_service_requests_total{profile="shop", location="us", class="none", result="cancelled"}', values: 0+600x10}
      - {series: 'meridian_service_requests_total{profile="shop", location="eu", class="2xx", result="ok"}', values: 0+60x10}
      - {series: 'meridian_service_requests_total{profile="shop", location="eu", class="5xx", result="failed"}', values: 0+60x10}
      - {series: 'meridian_service_requests_total{profile="shop", location="eu", class="5xx", result="drill"}', values: 0+60x10}
      - {series: 'meridian_service_requests_total{profile="shop", location="eu", class="none", result="abandoned"}', values: 0+60x10}
      # One service is completely down, and one is in maintenance.
      - {series: 'meridian_service_requests_total{profile="pay", location="us", class="2xx", result="ok"}', values: 0x10}
      - {series: 'meridian_service_requests_total{profile="pay", location="us", class="5xx", result="failed"}', values: 0+60x10}
      - {series: 'meridian_service_requests_total{profile="blog", location="us", class="2xx", result="ok"}', values: 0x10}
      - {series: 'meridian_service_requests_total{profile="blog", location="us", class="5xx", result="maintenance"}', values: 0+60x10}
    promql_expr_test:
      - expr: profile:meridian_service_availability:ratio_rate5m + 0
        eval_time: 10m
        exp_samples:
          - {labels: '{profile="shop"}', value: 0.625}
          - {labels: '{profile="pay"}', value: 0}
      - expr: profile_location:meridian_service_availability:ratio_rate5m + 0
        eval_time: 10m
        exp_samples:
          - {labels: '{profile="shop", location="us"}', value: 1}
          - {labels: '{profile="shop", location="eu"}', value: 0.25}
          - {labels: '{profile="pay", location="us"}', value: 0}
  - interval: 1m
    input_series:
      - {series: 'meridian_service_request_duration_seconds_bucket{profile="shop", le="0.1"}', values: 0+60x10}
      - {series: 'meridian_service_request_duration_seconds_bucket{profile="shop", le="0.25"}', values: 0+120x10}
      - {series: 'meridian_service_request_duration_seconds_bucket{profile="shop", le="0.3"}', values: 0+180x10}
      - {series: 'meridian_service_request_duration_seconds_bucket{profile="shop", le="0.5"}', values: 0+240x10}
      - {series: 'meridian_service_request_duration_seconds_bucket{profile="shop", le="+Inf"}', values: 0+240x10}
      - {series: 'meridian_service_request_duration_seconds_bucket{profile="idle", le="0.1"}', values: 1x10}
      - {series: 'meridian_service_request_duration_seconds_bucket{profile="idle", le="+Inf"}', values: 1x10}
    promql_expr_test:
      - expr: profile_le:meridian_service_fast_requests:ratio_rate5m + 0
        eval_time: 10m
        exp_samples:
          - {labels: '{profile="shop", le="0.1"}', value: 0.25}
          - {labels: '{profile="shop", le="0.25"}', value: 0.5}
          - {labels: '{profile="shop", le="0.3"}', value: 0.75}
          - {labels: '{profile="shop", le="0.5"}', value: 1}
      - expr: round(1000 * profile:meridian_service_request_duration_seconds:p99_rate5m)
        eval_time: 10m
        exp_samples: [{labels: '{profile="shop"}', value: 492}]
