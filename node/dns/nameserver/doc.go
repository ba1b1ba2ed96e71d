// Package nameserver runs a node's authoritative DNS server. It binds the addresses in
// the node file, provides the secrets for DNS cookies, and runs the delegation check.
// Package dnsserver builds the answers.
//
//	published snapshot ─► dnsserver.Server ─► resolvers
//	                   └► delegation.Checker ─► parent zone and all name servers
//
//	current/publisher ─► dnsserver.Server ─► resolvers
//	                 └─► delegation.Checker ─► parent zone, all name servers
package nameserver
