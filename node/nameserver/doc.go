// Package nameserver is a node's part in serving its zones: it binds the DNS
// server, gives it the secrets of DNS cookies and each value that is published,
// and runs the check of the delegation. Replies are made by dnsserver.
//
//	current.Publisher ─► dnsserver.Server ─► resolvers
//	                 └─► delegation.Checker ─► parent zone, all name servers
package nameserver
