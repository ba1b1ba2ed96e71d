# For promtool test rules: alerts fire when they should, and not before.
rule_files: [../../../packaging/prometheus/meridian.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'meridian_steering_problem{job="meridian", profile="pay", location="westeurope", code="requests_failing", severity="warning"}'
        values: 1x5
      - series: 'meridian_steering_problem{job="meridian", profile="shop", location="westeurope", code="requests_failing", severity="warning"}'
        values: 1x5
      - series: 'meridian_steering_problem{job="meridian", profile="shop", location="westus2", code="requests_failing", severity="info"}'
        values: 1x5
    alert_rule_test:
      - {eval_time: 1m, alertname: MeridianRequestsFailing}
      - eval_time: 3m
        alertname: MeridianRequestsFailing
        exp_alerts:
          - exp_labels: {severity: critical, job: meridian, location: westeurope}
            exp_annotations:
              summary: 'Requests are failing in westeurope, and are not being moved'
              description: 'See the services and the reason: meridian steering'
              runbook: docs/reference/status-codes.md#automatic-steering
  - interval: 1m
    input_series:
      - series: 'meridian_steering_problem{job="meridian", profile="pay", location="westeurope", code="location_avoided", severity="warning"}'
        values: 1x5
      - series: 'meridian_steering_problem{job="meridian", profile="shop", location="westeurope", code="location_avoided", severity="warning"}'
        values: 1x5
      - series: 'meridian_steering_problem{job="meridian", profile="shop", location="westus2", code="location_avoided", severity="info"}'
        values: 1x5
    alert_rule_test:
      - {eval_time: 1m, alertname: MeridianLocationAvoided}
      - eval_time: 3m
        alertname: MeridianLocationAvoided
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, location: westeurope}
            exp_annotations:
              summary: 'Automatic steering avoids westeurope because requests fail there'
              description: 'See the services and whether it helps: meridian steering'
              runbook: docs/reference/status-codes.md#automatic-steering
  - interval: 1m
    input_series:
      - series: 'meridian_steering_problem{job="meridian", profile="pay", location="westeurope", code="no_room", severity="warning"}'
        values: 1x5
      - series: 'meridian_steering_problem{job="meridian", profile="shop", location="westeurope", code="no_room", severity="warning"}'
        values: 1x5
      - series: 'meridian_steering_problem{job="meridian", profile="shop", location="westus2", code="no_room", severity="info"}'
        values: 1x5
    alert_rule_test:
      - {eval_time: 1m, alertname: MeridianNoRoom}
      - eval_time: 3m
        alertname: MeridianNoRoom
        exp_alerts:
          - exp_labels: {severity: critical, job: meridian, location: westeurope}
            exp_annotations:
              summary: 'westeurope is over capacity, and no other location has room'
              description: 'Add capacity, or correct unitCapacity: meridian steering'
              runbook: docs/reference/status-codes.md#automatic-steering
  - interval: 1m
    input_series:
      - {series: 'up{job="meridian", instance="eu-1:8053"}', values: '1 0x10'}
      - {series: 'up{job="other", instance="x"}', values: '0x10'}
      # One node reaches the first target, none the second.
      - {series: 'meridian_probe_target_up{job="meridian", instance="us-1:8053", target="shop/a"}', values: '0x10'}
      - {series: 'meridian_probe_target_up{job="meridian", instance="us-2:8053", target="shop/a"}', values: '1x10'}
      - {series: 'meridian_probe_target_up{job="meridian", instance="us-1:8053", target="shop/b"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 2m, alertname: MeridianNodeDown}
      - eval_time: 3m
        alertname: MeridianNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, instance: 'eu-1:8053'}
            exp_annotations:
              summary: 'Node eu-1:8053 is not responding'
              description: 'Start the node, or forget it if it will not return. See: meridian nodes'
              runbook: docs/operate/runbooks.md#a-region-is-lost
      - eval_time: 3m
        alertname: MeridianTargetDown
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, target: shop/b}
            exp_annotations:
              summary: 'shop/b fails the probes of every node'
              description: 'See why: meridian health probe shop/b'
              runbook: docs/operate/runbooks.md#health-status-is-wrong
  - interval: 1m
    input_series: # 100 requests a second, of which 4 % fail, later 10 %
      - {series: 'meridian_service_requests_total{job="meridian", profile="shop", result="ok"}', values: '0+5760x20 120600+5400x20'}
      - {series: 'meridian_service_requests_total{job="meridian", profile="shop", result="failed"}', values: '0+240x20 5400+600x20'}
      # Planned work pages nobody.
      - {series: 'meridian_service_requests_total{job="meridian", profile="pay", result="failed"}', values: '0x40'}
      - {series: 'meridian_service_requests_total{job="meridian", profile="pay", result="maintenance"}', values: '0+6000x40'}
      - {series: 'meridian_service_requests_total{job="meridian", profile="pay", result="drill"}', values: '0+6000x40'}
      - {series: 'meridian_certificate_expiry_timestamp_seconds{job="meridian", instance="a", host="shop.test", source="acme"}', values: '500000x90'}
      - {series: 'meridian_certificate_expiry_timestamp_seconds{job="meridian", instance="a", host="new.test", source="acme"}', values: '5000000x90'}
      - {series: 'meridian_notifications_total{job="meridian", instance="a", result="done"}', values: '0x90'}
      - {series: 'meridian_notifications_total{job="meridian", instance="a", result="failed"}', values: '0+1x90'}
    alert_rule_test:
      - {eval_time: 20m, alertname: MeridianRequestsFail}
      - eval_time: 35m
        alertname: MeridianRequestsFail
        exp_alerts:
          - exp_labels: {severity: critical, job: meridian, profile: shop}
            exp_annotations:
              summary: '10% of the requests of shop are failing'
              description: 'Find the failing backend: meridian backend list'
              runbook: docs/operate/runbooks.md#a-backend-misbehaves
      - {eval_time: 59m, alertname: MeridianCertificateExpires}
      - eval_time: 60m
        alertname: MeridianCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, host: shop.test}
            exp_annotations:
              summary: 'The certificate for shop.test expires in 5d 17h 53m 20s'
              description: 'See why it is not renewed: meridian certificate show shop.test'
              runbook: docs/gateway/certificates.md#troubleshooting
      - eval_time: 40m
        alertname: MeridianNotificationsFail
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian}
            exp_annotations:
              summary: 'Notifications cannot be delivered'
              description: 'See why: meridian notify list'
              runbook: docs/operate/notifications.md#delivery
  - interval: 1m
    input_series: # lifetimes of 6 days (3 left, 1 left), 90 days (10 left, 6 left) and 1 hour
      - {series: 'meridian_certificate_not_before_timestamp_seconds{job="meridian", instance="a", host="fresh.test", source="acme"}', values: '-259200x130'}
      - {series: 'meridian_certificate_expiry_timestamp_seconds{job="meridian", instance="a", host="fresh.test", source="acme"}', values: '259200x130'}
      - {series: 'meridian_certificate_not_before_timestamp_seconds{job="meridian", instance="a", host="late.test", source="acme"}', values: '-432000x130'}
      - {series: 'meridian_certificate_expiry_timestamp_seconds{job="meridian", instance="a", host="late.test", source="acme"}', values: '86400x130'}
      - {series: 'meridian_certificate_not_before_timestamp_seconds{job="meridian", instance="a", host="long.test", source="acme"}', values: '-6912000x130'}
      - {series: 'meridian_certificate_expiry_timestamp_seconds{job="meridian", instance="a", host="long.test", source="acme"}', values: '864000x130'}
      - {series: 'meridian_certificate_not_before_timestamp_seconds{job="meridian", instance="a", host="long-late.test", source="acme"}', values: '-7257600x130'}
      - {series: 'meridian_certificate_expiry_timestamp_seconds{job="meridian", instance="a", host="long-late.test", source="acme"}', values: '518400x130'}
      - {series: 'meridian_certificate_not_before_timestamp_seconds{job="meridian", instance="a", host="hour.test", source="acme"}', values: '1800x130'}
      - {series: 'meridian_certificate_expiry_timestamp_seconds{job="meridian", instance="a", host="hour.test", source="acme"}', values: '5400x130'}
      - {series: 'meridian_notifications_dropped_total{job="meridian", instance="a"}', values: '0x20 1x110'}
    alert_rule_test:
      - eval_time: 60m
        alertname: MeridianCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, host: late.test}
            exp_annotations:
              summary: 'The certificate for late.test expires in 23h 0m 0s'
              description: 'See why it is not renewed: meridian certificate show late.test'
              runbook: docs/gateway/certificates.md#troubleshooting
          - exp_labels: {severity: warning, job: meridian, host: long-late.test}
            exp_annotations:
              summary: 'The certificate for long-late.test expires in 5d 23h 0m 0s'
              description: 'See why it is not renewed: meridian certificate show long-late.test'
              runbook: docs/gateway/certificates.md#troubleshooting
      - {eval_time: 80m, alertname: MeridianCertificateExpiryImminent}
      - eval_time: 86m
        alertname: MeridianCertificateExpiryImminent
        exp_alerts:
          - exp_labels: {severity: critical, job: meridian, host: hour.test}
            exp_annotations:
              summary: 'The certificate for hour.test expires in 4m 0s'
              description: 'See why it is not renewed: meridian certificate show hour.test'
              runbook: docs/gateway/certificates.md#troubleshooting
      - {eval_time: 15m, alertname: MeridianNotificationsDropped}
      - eval_time: 25m
        alertname: MeridianNotificationsDropped
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian}
            exp_annotations:
              summary: 'Notifications were dropped in the last hour'
              description: 'See the receiver and the reason: meridian notify list'
              runbook: docs/operate/notifications.md#delivery
  # DNSSEC. eu-1 is healthy, apart from one short burst of limited queries.
  - interval: 1m
    input_series:
      - {series: 'meridian_dnssec_ds_missing{job="meridian", instance="us-1:8053", zone="gtm.test."}', values: '0 1x245'}
      - {series: 'meridian_dnssec_ds_missing{job="meridian", instance="eu-1:8053", zone="ok.test."}', values: '0x245'}
      - {series: 'meridian_dnssec_rollover_stalled{job="meridian", instance="us-1:8053", zone="gtm.test."}', values: '0 1x65'}
      - {series: 'meridian_dnssec_rollover_stalled{job="meridian", instance="eu-1:8053", zone="ok.test."}', values: '0x65'}
      - {series: 'meridian_dns_signing_limited_total{job="meridian", instance="us-1:8053"}', values: '0+6000x20'}
      - {series: 'meridian_dns_signing_limited_total{job="meridian", instance="eu-1:8053"}', values: '0 6000x20'}
    alert_rule_test:
      - {eval_time: 240m, alertname: MeridianDNSSECNotValidated}
      - eval_time: 242m
        alertname: MeridianDNSSECNotValidated
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, zone: gtm.test.}
            exp_annotations:
              summary: 'gtm.test. is signed, but its parent has no DS record'
              description: 'Add this record to the parent zone: meridian dnssec ds gtm.test.'
              runbook: docs/dns/dnssec.md#adding-the-ds-record
      - {eval_time: 60m, alertname: MeridianDNSSECRolloverStalled}
      - eval_time: 62m
        alertname: MeridianDNSSECRolloverStalled
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, zone: gtm.test.}
            exp_annotations:
              summary: 'The key rollover of gtm.test. is overdue'
              description: 'See the next step: meridian dnssec status'
              runbook: docs/dns/dnssec.md#replacing-a-key
      - {eval_time: 10m, alertname: MeridianDNSSECSigningLimited}
      - eval_time: 12m
        alertname: MeridianDNSSECSigningLimited
        exp_alerts:
          - exp_labels: {severity: warning, job: meridian, instance: 'us-1:8053'}
            exp_annotations:
              summary: 'us-1:8053 is exceeding its DNSSEC signing budget'
              description: 'This is usually a flood of random names. If the traffic is legitimate, raise dns.signaturesPerSecond'
              runbook: docs/dns/dnssec.md#floods
