// Package node composes a running node from its parts and owns what flows
// between them.
//
//	plan: file, API or another node ─► current.Compiler ─► Generation ┐
//	rows of all observers ─► quorum  ─► verdicts ─────────────────────┤
//	operators' orders and drills ─► replica.Set ─► intent.Fold ───────┤
//	resolver ─► addresses of flattened names ─────────────────────────┴► current.Publisher ─► Live ─► DNS, gateway, admin API
//
// The packages below do not depend on node: what they need is passed in. Each
// imports at most those above it in this list:
//
//	filewatch    notifies when files have changed
//	current      what is in service: plans compiled, folded with orders and verdicts, published
//	journal      events and incidents
//	replica      records that nodes replicate: heads of plans, orders, registry, rows, reports, secrets
//	base         log, events, state files and tasks of every part
//	members      which nodes there are, and how they are reached
//	load         how much gateways have to do
//	delivery     delivers accepted changes to all nodes
//	orders       operators' orders
//	challenges   TXT records that live for a while
//	usage        which APIs, listeners and names receive traffic
//	latency      round-trip times of clients, and the table that is learned from them
//	beacon       the script that makes browsers measure every location
//	plans        plans: read, checked, put into service, kept and distributed
//	forecasts    what a change would do to clients
//	secrets      secrets that plans name, and tokens of the admin API
//	certificates orders and renews certificates, and gives them to gateways
//	drills       starts, watches and measures drills
//	names        lookups of endpoints' names
//	upstream     addresses of backends, and which of them may be connected to
//	edge         where requests arrive: gateway, relays, APIs, backends
//	observer     probes targets, and follows the results of other observers
//	scaling      gives each location the number of gateways that it needs
//	delegation   the delegation in the parent zone, compared with the answers of name servers
//	nameserver   binds the DNS server, and runs that check
//	roster       puts the registry into service; this node joins and leaves
//	notices      notifications to people and programs
//	views        answers of the admin API, made from all of these
//
// node itself makes and connects them (assembly.go), starts and stops them in
// order (node.go), hands them the records of other nodes (clustering.go), and
// collects what they report to other nodes (reporting.go).
//
// Nothing of this module but cmd/meridian, e2e and bench may import node.
package node
