# Prometheus alerting and recording rules for Meridian. Add this file to rule_files, and scrape
# the nodes with job_name: meridian. The runbook annotation names a page of the manual, and
# metrics.md describes the metrics.
groups:
  # These two rules are cheap, and their short interval lets a lost region page within 30 seconds.
  # With a scrape_interval of 5s, "for" ignores a state that only one scrape has seen.
  - name: meridian-outages
    interval: 1s
    rules:
      - alert: MeridianCriticalProblem
        expr: max by (job, code, profile, location) (meridian_problems{severity="critical"}) > 0
        for: 6s
        labels: {severity: critical}
        annotations:
          summary: >-
            Critical problem {{ $labels.code }}
            {{- with $labels.profile }} of {{ . }}{{ end }}
            {{- with $labels.location }} in {{ . }}{{ end }}
          description: "See the cause and the next step: meridian status"
          runbook: docs/reference/status-codes.md
      - alert: MeridianAllNodesDown
        expr: max by (job) (up{job="meridian"}) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "No node is responding"
          description: "Check the nodes, and the network between them and Prometheus"
          runbook: docs/operate/runbooks.md#a-region-is-lost
  - name: meridian-services
    rules:
      # Requests during maintenance and those that the client cancelled are neither good nor bad.
      - record: profile_location:meridian_service_requests:rate5m
        expr: sum by (job, profile, location) (rate(meridian_service_requests_total{result!~"maintenance|cancelled"}[5m]))
      - record: profile_location:meridian_service_ok_requests:rate5m
        expr: sum by (job, profile, location) (rate(meridian_service_requests_total{result="ok"}[5m]))
      - record: profile_location:meridian_service_availability:ratio_rate5m
        expr: profile_location:meridian_service_ok_requests:rate5m / (profile_location:meridian_service_requests:rate5m > 0)
      - record: profile:meridian_service_availability:ratio_rate5m
        expr: |
          sum by (job, profile) (profile_location:meridian_service_ok_requests:rate5m)
            / (sum by (job, profile) (profile_location:meridian_service_requests:rate5m) > 0)
      - record: profile_le:meridian_service_request_duration_seconds_bucket:rate5m
        expr: sum by (job, profile, le) (rate(meridian_service_request_duration_seconds_bucket[5m]))
      - record: profile_le:meridian_service_fast_requests:ratio_rate5m
        expr: |
          profile_le:meridian_service_request_duration_seconds_bucket:rate5m{le=~"0.1|0.25|0.3|0.5"}
            / ignoring (le) group_left () (profile_le:meridian_service_request_duration_seconds_bucket:rate5m{le="+Inf"} > 0)
      - record: profile:meridian_service_request_duration_seconds:p99_rate5m
        expr: histogram_quantile(0.99, profile_le:meridian_service_request_duration_seconds_bucket:rate5m) >= 0
  - name: meridian
    rules:
      - alert: MeridianNodeDown
        expr: up{job="meridian"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is not responding"
          description: "Start the node, or forget it if it will not return. See: meridian nodes"
          runbook: docs/operate/runbooks.md#a-region-is-lost
      - alert: MeridianTargetDown
        expr: max by (job, target) (meridian_probe_target_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} fails the probes of every node"
          description: "See why: meridian health probe {{ $labels.target }}"
          runbook: docs/operate/runbooks.md#health-status-is-wrong
      - alert: MeridianFailoverNotReady
        expr: max by (job, location) (meridian_failover_ready) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Clients would stay in {{ $labels.location }} if it were lost"
          description: "See the cause with: meridian status"
          runbook: docs/dns/health.md#would-failover-work
      - alert: MeridianProberIsolated
        expr: meridian_prober_isolated == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The probe results of {{ $labels.instance }} are ignored, because its network seems to be down"
          description: "Check the network of this node: meridian health --matrix"
          runbook: docs/operate/runbooks.md#health-status-is-wrong
      - alert: MeridianMemberLost
        expr: max by (job) (meridian_cluster_members{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes cannot be reached by other nodes"
          description: "Start them, or forget those that will not return. See: meridian nodes"
          runbook: docs/operate/runbooks.md#a-node-is-permanently-lost
      - alert: MeridianDatagramsLost
        expr: meridian_cluster_packets_broken > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Gossip datagrams between {{ $labels.instance }} and {{ $labels.node }} are being lost"
          description: "Allow UDP on the gossip port in both directions. See: meridian cluster"
          runbook: docs/start/install.md#forming-a-cluster
      - alert: MeridianPlanRejected
        expr: meridian_plan_rejected == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The service document is invalid, so {{ $labels.instance }} serves the previous plan"
          description: "See the error: meridian check"
          runbook: docs/operate/runbooks.md#a-plan-is-wrong
      - alert: MeridianPlanNotDurable
        expr: meridian_plan_durable == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot save the plan, because its disk is full or failing"
          description: "Free some space in node.dataDir, or replace the disk"
          runbook: docs/start/install.md#state-on-disk
      - alert: MeridianOrderWaits
        expr: max by (job, state) (meridian_intents{state=~"held|disputed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} overrides are {{ $labels.state }}"
          description: "A held override would leave too few locations enabled. A disputed one conflicts with another, so run the intended command again. See: meridian status"
          runbook: docs/reference/status-codes.md
      - alert: MeridianDelegationDiffers
        expr: max by (job) (meridian_zone_delegation_ok) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The parent zone or a name server does not match the configured delegation"
          description: "See the differences: meridian zone check"
          runbook: docs/start/delegate.md
      - alert: MeridianDNSSECNotValidated
        expr: max by (job, zone) (meridian_dnssec_ds_missing) == 1
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.zone }} is signed, but its parent has no DS record"
          description: "Add this record to the parent zone: meridian dnssec ds {{ $labels.zone }}"
          runbook: docs/dns/dnssec.md#adding-the-ds-record
      - alert: MeridianDNSSECRolloverStalled
        expr: max by (job, zone) (meridian_dnssec_rollover_stalled) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The key rollover of {{ $labels.zone }} is overdue"
          description: "See the next step: meridian dnssec status"
          runbook: docs/dns/dnssec.md#replacing-a-key
      - alert: MeridianDNSSECSigningLimited
        expr: rate(meridian_dns_signing_limited_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is exceeding its DNSSEC signing budget"
          description: "This is usually a flood of random names. If the traffic is legitimate, raise dns.signaturesPerSecond"
          runbook: docs/dns/dnssec.md#floods
      # Less than 7 days and less than a fifth of the lifetime are left.
      - alert: MeridianCertificateExpires
        expr: |
          min by (job, host) (
            meridian_certificate_expiry_timestamp_seconds - time() < 7 * 86400
              unless meridian_certificate_expiry_timestamp_seconds - time()
                > (meridian_certificate_expiry_timestamp_seconds - meridian_certificate_not_before_timestamp_seconds) / 5
          )
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.host }} expires in {{ $value | humanizeDuration }}"
          description: "See why it is not renewed: meridian certificate show {{ $labels.host }}"
          runbook: docs/gateway/certificates.md#troubleshooting
      # Less than a day and less than a tenth of the lifetime are left. The short "for" suits
      # certificates that are valid for only a few hours.
      - alert: MeridianCertificateExpiryImminent
        expr: |
          min by (job, host) (
            meridian_certificate_expiry_timestamp_seconds - time() < 86400
              unless meridian_certificate_expiry_timestamp_seconds - time()
                > (meridian_certificate_expiry_timestamp_seconds - meridian_certificate_not_before_timestamp_seconds) / 10
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The certificate for {{ $labels.host }} expires in {{ $value | humanizeDuration }}"
          description: "See why it is not renewed: meridian certificate show {{ $labels.host }}"
          runbook: docs/gateway/certificates.md#troubleshooting
      - alert: MeridianBreakerOpen
        expr: max by (job, backend) (meridian_backend_breaker_state{state="open"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The circuit breaker of backend {{ $labels.backend }} is open"
          description: "See the affected gateways and the cause: meridian backend show {{ $labels.backend }}"
          runbook: docs/operate/runbooks.md#a-backend-misbehaves
      # The refusals of a drill reduce availability, but page nobody.
      - alert: MeridianRequestsFail
        expr: |
          sum by (job, profile) (rate(meridian_service_requests_total{result="failed"}[5m]))
            / (sum by (job, profile) (profile_location:meridian_service_requests:rate5m) > 1) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests of {{ $labels.profile }} are failing"
          description: "Find the failing backend: meridian backend list"
          runbook: docs/operate/runbooks.md#a-backend-misbehaves
      - alert: MeridianGatewayFull
        expr: meridian_gateway_load_ratio{resource="capacity"} > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its capacity"
          description: "Add gateways: meridian scale"
          runbook: docs/operate/scaling.md
      - alert: MeridianNoHeadroom
        expr: max by (job, location) (meridian_headroom_result{result="overloaded"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The other locations could not absorb the loss of {{ $labels.location }} at the recent peak"
          description: "See which location needs more gateways: meridian status"
          runbook: docs/operate/scaling.md#headroom
      - alert: MeridianScalingBehind
        expr: max by (job, location) (meridian_autoscale_units_wanted) > max by (job, location) (meridian_autoscale_units)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.location }} has not reached the requested {{ $value }} units"
          description: "See why: meridian autoscale show {{ $labels.location }}"
          runbook: docs/reference/status-codes.md
      - alert: MeridianListenerNotBound
        expr: meridian_listener_unbound_addresses > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Listener {{ $labels.listener }} cannot bind its port on {{ $labels.instance }}"
          description: "Stop the program that uses the port, or choose another port: meridian listener show {{ $labels.listener }}"
          runbook: docs/reference/status-codes.md
      - alert: MeridianRequestsFailing
        expr: max by (job, location) (meridian_steering_problem{code="requests_failing", severity="warning"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Requests are failing in {{ $labels.location }}, and are not being moved"
          description: "See the services and the reason: meridian steering"
          runbook: docs/reference/status-codes.md#automatic-steering
      - alert: MeridianLocationAvoided
        expr: max by (job, location) (meridian_steering_problem{code="location_avoided", severity="warning"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Automatic steering avoids {{ $labels.location }} because requests fail there"
          description: "See the services and whether it helps: meridian steering"
          runbook: docs/reference/status-codes.md#automatic-steering
      - alert: MeridianNoRoom
        expr: max by (job, location) (meridian_steering_problem{code="no_room", severity="warning"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.location }} is over capacity, and no other location has room"
          description: "Add capacity, or correct unitCapacity: meridian steering"
          runbook: docs/reference/status-codes.md#automatic-steering
      - alert: MeridianNotificationsFail
        expr: |
          sum by (job) (increase(meridian_notifications_total{result="failed"}[30m])) > 0
            unless sum by (job) (increase(meridian_notifications_total{result="done"}[30m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Notifications cannot be delivered"
          description: "See why: meridian notify list"
          runbook: docs/operate/notifications.md#delivery
      - alert: MeridianNotificationsDropped
        expr: sum by (job) (increase(meridian_notifications_dropped_total[1h])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Notifications were dropped in the last hour"
          description: "See the receiver and the reason: meridian notify list"
          runbook: docs/operate/notifications.md#delivery
      - alert: MeridianFilesRunOut
        expr: process_open_fds{job="meridian"} / process_max_fds{job="meridian"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptor limit"
          description: "Raise LimitNOFILE in the systemd unit, and look for clients that hold many connections open"
          runbook: docs/reference/status-codes.md#nodes
