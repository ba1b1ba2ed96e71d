// Package demo runs a three-location service on loopback addresses. Each location has
// one node, with a name server, a gateway, a prober and an admin API, in front of a
// sample backend. The demo kills and restarts nodes on request, and measures the
// failover over real sockets.
//
//	New ─► choose ports ─► start backends ─► write configuration and keys
//	Start ─► start node processes ─► wait until all are healthy
//	Command ─► control socket ─► SIGKILL ─► watch the other name servers ─► report
//
// Each node is a separate process so that it can be killed. Stopping a node inside this
// process would be a graceful shutdown, which is not what losing a region looks like.
//
// The package interacts with the nodes only as a user would: through DNS, the gateways,
// the admin API and their files. It runs them with "meridian serve", and does not
// import package node.
package demo
