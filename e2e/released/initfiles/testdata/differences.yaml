# The differences from the recordings that are allowed. There are two kinds:
#
#   breaks    The command line has lost its meaning, and init is not corrected yet.
#   accepted  The change is intended, and the command line still sets up the service that it asks for.
#
# "changes" holds lines as the test prints them: "FILE SETTING: OLD -> NEW". In "commands" and "changes",
# * matches any text. Every release, command and change of an entry must match a difference.

breaks: []

accepted:
  # Since 0.6.0, which writes edition 2
  - reason: >-
      The releases disagree, so a script that was written for 0.5.0 does get a different service. Only that
      release turned on singleActive for --routing-method Priority alone. The earlier meaning is restored, and
      both init and docs/operate/upgrading.md say how to get singleActive.
    releases: [0.5.0]
    commands: [dns-priority, gateways-priority]
    changes:
      - "service.yaml Plan.Profiles[www].SingleActive: true -> unset"
      - "service.yaml FailoverDelays.www: 10s -> unset"
      - "service.yaml PoolHealth*: * -> unset"
  - reason: Without singleActive, a location without backends is an endpoint again, and backends need no separate check.
    releases: [0.5.0]
    commands: [gateways-priority]
    changes:
      - "service.yaml Plan.Profiles[www].Endpoints: [westus2 westeurope] -> [westus2 westeurope japaneast]"
      - "service.yaml Plan.Profiles[www].Endpoints[japaneast].*: unset -> *"
      - "service.yaml Plan.Profiles[www].Endpoints[*].OwnHealth: true -> unset"
      - "service.yaml Switches.Endpoints: *"
      - "service.yaml Monitors: [*/backends] -> *"
      - "service.yaml Monitors[www/*/backends].*: * -> unset"
  - reason: With singleActive, a failed location does not become active again automatically, because its data may be stale.
    releases: [0.5.0]
    commands: [dns-priority-witness, gateways-priority-tied]
    changes: ["service.yaml ManualFailback.www: unset -> true"]
  - reason: A read that fails or stalls gets a second attempt.
    releases: [0.2.0, 0.3.0, 0.4.0, 0.5.0]
    commands: ["*"]
    changes: ["service.yaml *SecondAttempt: unset -> true"]
  - reason: The gateways are a transparent proxy, and probes of backends send the public name and scheme.
    releases: [0.2.0, 0.3.0, 0.4.0, 0.5.0]
    commands: ["*"]
    changes:
      - "service.yaml Transparent: unset -> true"
      - "service.yaml *HostHeader: unset -> 2"
      - "service.yaml Probes[*].Check.Host: * -> *.example.com"
      - "service.yaml Probes[*].Check.OtherHosts*: unset -> *"
      - "service.yaml Probes[*].Check.Headers*: unset -> *"
  - reason: Disabling the last working application needs a bypass, and a drill aborts if its clients do not recover.
    releases: [0.2.0, 0.3.0, 0.4.0, 0.5.0]
    commands: ["*"]
    changes:
      - "service.yaml Protective: unset -> true"
  - reason: The probes that reach an application no longer grow with the number of regions.
    releases: [0.2.0, 0.3.0, 0.4.0, 0.5.0]
    commands: ["*"]
    changes:
      - "service.yaml ProbeStandby: unset -> true"
  - reason: Without --path, a redirect, 401, 403 or 404 at / shows that the application is running.
    releases: [0.2.0, 0.3.0, 0.4.0, 0.5.0]
    commands: ["*"]
    changes: ["service.yaml *.Check.Ranges*: unset -> *"]
  - reason: A disabled location that only runs name servers has no addresses, and gets no DNS names of its own.
    releases: [0.3.0, 0.4.0, 0.5.0]
    commands: [dns-ipv6-hostnames]
    changes:
      - "service.yaml *www-japaneast-01*: * -> unset"
      - "service.yaml Plan.Profiles: [* www-japaneast-01.direct] -> [* westeurope-www1.node]"
      - "service.yaml Switches.Endpoints: *"
      - "service.yaml Switches.Profiles: *"
      - "service.yaml Uses: *"
  - reason: The clientCacheTime of a local trial is still its TTL, which the document now has to say.
    releases: [0.3.0, 0.4.0, 0.5.0]
    commands: [gateways-local]
    changes: ["service.yaml ClientCacheTimes.www: unset -> 5s"]
  - reason: The edition in the chart's values implies these two keys.
    releases: [0.3.0, 0.4.0, 0.5.0]
    commands: [kubernetes-*]
    changes:
      - "values-*.yaml edition: 1 -> 2"
      - "values-*.yaml *.nodeConfig.Probe.LimitFastProbes: true -> unset"
      - "values-*.yaml gateway.lateRequestTimeout: 60 -> unset"

  # Since 0.5.0
  - reason: Gateways fail over faster with a shorter TTL. Steering still waits 30 s for clients that ignore it.
    releases: [0.3.0, 0.4.0]
    commands: [gateways-acme, gateways-priority, gateways-weighted-certificate, kubernetes-gateways]
    changes:
      - "service.yaml Plan.Profiles[*].TTL: 30 -> 10"
      - "values-*.yaml plan.maxTTL: 30 -> 10"
      - "service.yaml ClientCacheTimes.www: unset -> 30s"
      - "service.yaml Monitors[@*].Target.Check.Timeout: 5s -> 3s"
  - reason: A gateway that is suspected to have failed is probed more often.
    releases: [0.3.0, 0.4.0]
    commands: [gateways-*, kubernetes-gateways]
    changes:
      - "service.yaml Monitors[@*].Target.Check.FastInterval: 500ms -> 250ms"
      - "service.yaml Monitors[@*].Target.Check.FastInterval: unset -> 250ms"
  - reason: A stopping gateway waits for clients that still use its address.
    releases: [0.3.0, 0.4.0]
    commands: [gateways-acme, gateways-priority, gateways-weighted-certificate]
    changes:
      - "*.yaml Gateway.Limits.LateRequests: unset -> 1m0s"
  - reason: Fast probes are limited, so that they do not overload a server that has many targets.
    releases: [0.2.0, 0.3.0, 0.4.0]
    commands: ["*"]
    changes: ["*Probe.LimitFastProbes: unset -> true"]
  - reason: A team's token cannot set a TTL that would delay restarts and DNSSEC key rollovers.
    releases: [0.2.0, 0.3.0, 0.4.0]
    commands: ["*"]
    changes: ["service.yaml MaxTeamTTL: unset -> 120"]
  - reason: The audit log names callers on the Unix socket, lists all nodes, and has space for their copies.
    releases: [0.2.0, 0.3.0, 0.4.0]
    commands: [dns-*, gateways-*]
    changes:
      - "*.yaml Admin.SocketNames: unset -> true"
      - "*.yaml Admin.MergedAudit: unset -> true"
      - "*.yaml History.AuditBytes: unset -> 134217728"

  # Since 0.4.0
  - reason: Steering moves traffic away from errors, hangs and overload.
    releases: [0.2.0, 0.3.0]
    commands: ["*"]
    changes: ["service.yaml Plan.Profiles[*].Steering: unset -> apply"]
  - reason: A target that is suspected to have failed is probed more often.
    releases: [0.2.0, 0.3.0]
    commands: [dns-*, kubernetes-dns]
    changes: ["service.yaml Monitors[*].Target.Check.FastInterval: unset -> 500ms"]
  - reason: The other name servers are no longer references, because they fail with their region.
    releases: [0.2.0, 0.3.0]
    commands: [dns-ipv6-hostnames, dns-priority, gateways-*, kubernetes-gateways]
    changes: ["*Probe.References: * -> unset"]
  - reason: The other name servers are no longer added to the server of --reference.
    releases: [0.2.0, 0.3.0]
    commands: [dns-weighted-nat]
    changes: ["*.yaml Probe.References: [192.0.2.53:53 *] -> [192.0.2.53:53]"]
  - reason: The generated certificate also covers further services in the zone, and the direct names of locations.
    releases: [0.3.0]
    commands: [gateways-local, gateways-weighted-certificate, kubernetes-gateways]
    changes:
      - "generated.crt for *.gtm.example.com: unset -> valid"

  # Since 0.3.0
  - reason: Nodes serve the dashboard and the admin API on the loopback address, and require a token there.
    releases: [0.2.0]
    commands: [dns-*]
    changes:
      - "*.yaml Admin.Listen: unset -> 127.0.0.1:8053"
      - "*.yaml Admin.AuthRequired: unset -> true"
  - reason: Clients are routed by measured latency where it is known.
    releases: [0.2.0]
    commands: [dns-*]
    changes:
      - "service.yaml Learning.Mode: observe -> apply"
      - "service.yaml Plan.Exploration: unset -> 0.02"
  - reason: A single node needs a secrets key to enable DNSSEC.
    releases: [0.2.0]
    commands: [dns-single-node]
    changes:
      - "secrets.key: unset -> -rw-------"
      - "node.yaml SecretsKeyFile: unset -> secrets.key"
  - reason: >-
      If a target was a host name or a location had no target, the targets were external endpoints, which could
      not be disabled or drilled by location. They are now the gateways of locations, so the endpoint westus2-1
      is named westus2, and each location has DNS names of its own.
    releases: [0.2.0]
    commands: [dns-ipv6-hostnames]
    changes:
      - "service.yaml Plan.Profiles[www].Endpoints*"
      - "service.yaml Plan.Profiles[www-*]*: unset -> *"
      - "service.yaml Plan.Profiles[*.node]*: unset -> *"
      - "service.yaml Plan.Profiles: [www] -> [www *]"
      - "service.yaml Plan.Locations*"
      - "service.yaml Monitors*"
      - "service.yaml Places*"
      - "service.yaml Switches.*"
      - "service.yaml Uses: *"
      - "service.yaml Derived.*: unset -> true"
      - "service.yaml Gateways*: unset -> *"
      - "service.yaml Hosts.*: unset -> *"
      - "service.yaml Names.japaneast: unset -> japaneast"
      - "service.yaml Regions*: unset -> *"
      - "service.yaml Zones[0].Profiles.*: unset -> *"
      - "service.yaml MinEnabledLocations: unset -> 1"
