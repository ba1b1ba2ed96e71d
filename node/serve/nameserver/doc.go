// Package nameserver runs a node's authoritative DNS server. It binds the addresses in
// the node file, provides the secrets for DNS cookies, and runs the delegation check
// and the query log. Package dnsserver builds the answers.
//
//	published snapshot ─► dnsserver.Server ─► resolvers
//	                   └► delegation.Checker ─► parent zone and all name servers
package nameserver
