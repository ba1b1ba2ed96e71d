// Package node creates the components of a running node, connects them, and starts and
// stops them in order.
//
// Everything that a node serves comes from one immutable snapshot, current.Live. A
// single goroutine builds a new snapshot whenever one of its inputs changes:
//
//	service document ─► compiled plan ──────────┐
//	probe results ─► quorum ─► health statuses ─┤
//	overrides and drills ───────────────────────┼► current/publisher ─► Live ─► DNS, gateway, admin API
//	addresses of flattened names ───────────────┘
//
// # Components
//
// Each subpackage owns its state and can be constructed and tested alone. Its Options
// name what it needs, as values, functions and small interfaces. The table in
// internal/arch lists what each one may import.
//
// Support for all components:
//
//	lifecycle     background tasks and stop hooks
//	problems      the problems shown by "meridian status"
//	statefile     state files in the data directory
//	startup       retries of components that fail at start-up
//	journal       events and incident timelines
//	filewatch     notification of changed files
//	nodetest      test fixtures
//
// Shared state:
//
//	current       compiles plans and publishes the snapshot
//	replica       the records that nodes replicate
//	members       the registered nodes, and calls to them
//	roster        joining, leaving, and applying the registry
//	delivery      pushes changes to all nodes
//
// Accepting changes:
//
//	plans         loads, checks, stores and distributes plans
//	overrides     settings that operators put on top of the plan
//	secretstore   secrets and admin API tokens
//	subscriptions subscriptions and their keys
//	challenges    temporary TXT records
//	certificates  ACME certificates
//	dnssec        DNSSEC keys and their rollover
//	preview       forecasts of the effect of a change
//	usage         which APIs, listeners and names get traffic
//
// Serving and measuring traffic:
//
//	nameserver    runs the DNS server
//	delegation    checks the delegation in the parent zone
//	lookup        resolves the host names of endpoints
//	observer      probes targets and exchanges the results
//	edge          runs the gateway, the relays and the TCP and UDP listeners
//	upstream      resolves backends and restricts their addresses
//	load          measures the load on gateways
//	scaling       changes the number of gateways in a location
//	latency       learns round-trip times from clients
//	beacon        lets browsers measure all locations
//	drillrunner   runs failover drills and reports on them
//
// Reporting:
//
//	views         builds the responses of the admin API
//	notify        sends notifications
//
// # Where to start reading
//
// New, in assembly.go, lists the components in order of construction; most are built in
// controlplane.go and datapath.go. node.go starts and stops them. clustering.go passes
// them the records that arrive from other nodes, and reporting.go collects the report
// that this node sends to the others.
package node
