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
//	support/      lifecycle, startup, statefile, logfile, problems, journal, nodetest
//	replica       stores and replicates the tables that other packages declare
//	members       the registered nodes and the owners of tasks; rpc, nodereport, roster, discard
//	current       compiles plans into snapshots; publisher, safety
//	application   finds out whether the applications behind the gateways work
//	failover      finds out whether clients would leave a lost location
//	clocks        compares the clocks of the nodes
//	readiness     decides which nodes can serve correctly
//	plans         loads, checks, stores and distributes plans; planhead, preflight, preview,
//	              resource (edits of single resources), scope (limited tokens), usage
//	overrides     settings that operators put on top of the plan; overridetable
//	secretstore   secrets and admin API tokens
//	access        single sign-on, sessions and identity tokens
//	backup        writes and restores backups
//	dns/          nameserver, delegation, dnssec, challenges, lookup
//	observer      probes targets and exchanges the results
//	edge          runs the gateway and the listeners; apiserver, relay, advertise, upstream,
//	              subscriptions, jwtkeys, purges, certificates, counters, inspection
//	bgp           decides which anycast and backup routes are announced
//	latency       learns round-trip times from clients; beacon
//	scaling       changes the number of gateways in a location; load
//	drillrunner   runs failover drills and reports on them
//	history       stores what has happened, on every node; timeline, replay, incident
//	views         builds the responses of the admin API; answer
//	notify        sends notifications
//
// The names after a semicolon are subpackages.
//
// # Where to start reading
//
// New, in assembly.go, lists the components in order of construction; most are built in
// controlplane.go and datapath.go. node.go starts and stops them. clustering.go joins the
// cluster, needs.go lists what the node lacks, and reporting.go collects the report that it
// sends to the others.
package node
