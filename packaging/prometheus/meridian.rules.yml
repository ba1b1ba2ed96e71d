# Alerts of Meridian for Prometheus: add the file to rule_files. Nodes are scraped with
# job_name: meridian. Annotations have the words of `meridian status`; runbook is a page of
# the documentation.
groups:
  - name: meridian
    rules:
      - alert: MeridianNodeDown
        expr: up{job="meridian"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} does not answer: its clients are sent to others"
          description: "Start it, or forget it if it is gone for good: meridian nodes"
          runbook: docs/operating.md#a-region-is-lost
      - alert: MeridianServingNothing
        expr: max by (job) (meridian_profiles{tier="off"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} profiles have nothing to answer: every endpoint is off or without an address"
          description: "Enable an endpoint: meridian status"
          runbook: docs/operating.md#status-codes
      - alert: MeridianServingBestEffort
        expr: max by (job) (meridian_profiles{tier="degraded"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} profiles answer endpoints that are down, because nothing else is on"
          description: "Look at what is down: meridian health"
          runbook: docs/operating.md#outages
      - alert: MeridianTargetDown
        expr: max by (job, target) (meridian_probe_target_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} is down for every node that probes it"
          description: "See why: meridian health probe {{ $labels.target }}"
          runbook: docs/operating.md#verdicts-are-wrong
      - alert: MeridianProberIsolated
        expr: meridian_prober_isolated == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "verdicts of {{ $labels.instance }} are held: its own network is in doubt"
          description: "Check the network of this node: meridian health --matrix"
          runbook: docs/operating.md#verdicts-are-wrong
      - alert: MeridianIsolated
        expr: meridian_isolated == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no contact to most locations"
          description: "Disable the locations that are lost, if you know that they are: meridian cluster"
          runbook: docs/operating.md#the-network-is-split
      - alert: MeridianMemberLost
        expr: max by (job) (meridian_cluster_members{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are unreachable for others"
          description: "Start them, or forget those that are gone for good: meridian nodes"
          runbook: docs/operating.md#a-node-is-gone-for-good
      - alert: MeridianDatagramsLost
        expr: meridian_cluster_packets_broken > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "datagrams between {{ $labels.instance }} and {{ $labels.node }} get lost"
          description: "Open UDP on the gossip port both ways: meridian cluster"
          runbook: docs/operating.md#forming-a-cluster
      - alert: MeridianPlanRejected
        expr: meridian_plan_rejected == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the service document has an error, {{ $labels.instance }} serves the last good plan"
          description: "See the error: meridian check"
          runbook: docs/operating.md#a-plan-is-wrong
      - alert: MeridianPlanNotDurable
        expr: meridian_plan_durable == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the plan is not safe on the disk of {{ $labels.instance }}, which is full or failing"
          description: "Make room in node.dataDir, or replace the disk"
          runbook: docs/operating.md#state-on-disk
      - alert: MeridianOrderWaits
        expr: max by (job, state) (meridian_intents{state=~"held|disputed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} orders are {{ $labels.state }}"
          description: "Held: too few locations would be enabled. Disputed: operators contradicted each other, say it once more. meridian status"
          runbook: docs/operating.md#status-codes
      - alert: MeridianDelegationDiffers
        expr: max by (job) (meridian_zone_delegation_ok) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the parent zone or a name server disagrees about the delegation"
          description: "See how: meridian zone check"
          runbook: docs/operating.md#delegating-the-zone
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
          summary: "the certificate for {{ $labels.host }} expires in {{ $value | humanizeDuration }}"
          description: "See why it is not renewed: meridian certificate show {{ $labels.host }}"
          runbook: docs/certificates.md#when-it-fails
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
          summary: "the certificate for {{ $labels.host }} expires in {{ $value | humanizeDuration }}"
          description: "See why it is not renewed: meridian certificate show {{ $labels.host }}"
          runbook: docs/certificates.md#when-it-fails
      - alert: MeridianBreakerOpen
        expr: max by (job, backend) (meridian_backend_breaker_state{state="open"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the breaker of backend {{ $labels.backend }} is open"
          description: "See at which gateways, and why: meridian backend show {{ $labels.backend }}"
          runbook: docs/operating.md#a-backend-misbehaves
      - alert: MeridianRequestsFail
        expr: |
          sum by (job) (rate(meridian_gateway_request_errors_total[5m]))
            / (sum by (job) (rate(meridian_gateway_requests_total[5m])) > 1) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests fail"
          description: "Find the backend: meridian backend list"
          runbook: docs/operating.md#a-backend-misbehaves
      - alert: MeridianGatewayFull
        expr: meridian_gateway_load_ratio{resource="capacity"} > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of what it can take"
          description: "Add units: meridian scale"
          runbook: docs/scaling.md
      - alert: MeridianScalingBehind
        expr: max by (job, location) (meridian_autoscale_units_wanted) > max by (job, location) (meridian_autoscale_units)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.location }} does not get the {{ $value }} units that were ordered"
          description: "See why: meridian autoscale show {{ $labels.location }}"
          runbook: docs/operating.md#status-codes
      - alert: MeridianListenerNotBound
        expr: meridian_listener_unbound_addresses > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "listener {{ $labels.listener }} lacks its port at {{ $labels.instance }}"
          description: "Stop the program that has it, or choose another port: meridian listener show {{ $labels.listener }}"
          runbook: docs/operating.md#status-codes
      - alert: MeridianNotificationsFail
        expr: |
          sum by (job) (increase(meridian_notifications_total{result="failed"}[30m])) > 0
            unless sum by (job) (increase(meridian_notifications_total{result="done"}[30m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "nobody is notified of what happens"
          description: "See why: meridian notify list"
          runbook: docs/notifications.md#delivery
      - alert: MeridianNotificationsDropped
        expr: sum by (job) (increase(meridian_notifications_dropped_total[1h])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "notifications were dropped in the last hour"
          description: "See the receiver and the reason: meridian notify list"
          runbook: docs/notifications.md#delivery
      - alert: MeridianFilesRunOut
        expr: process_open_fds{job="meridian"} / process_max_fds{job="meridian"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the files and connections it may open"
          description: "Raise LimitNOFILE of the unit, and look for clients that keep connections"
          runbook: docs/operating.md#monitoring
