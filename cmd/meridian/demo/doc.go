// Package demo runs a whole service on loopback addresses: three locations,
// each a node in a process of its own with name server, gateway, prober and
// admin API, in front of a sample backend; gossip makes them one cluster. It
// kills and starts nodes on request and measures the failover on real sockets.
//
//	Options ─► claim of all sockets ─► backends ─► documents and keys on disk ─► processes ─► ready
//	meridian demo stop ─► unix socket ─► SIGKILL ─► watch of the other servers ─► report
//
// Nodes are processes so that a lost region is a killed one: a shutdown within
// this process would be orderly.
//
// It sees the nodes only as any user does: through DNS answers, the gateways,
// the admin API and their files. It runs them as "meridian serve" and does not
// import node.
package demo
