// Package dnsimport converts the DNS data of another provider into a service document.
//
//	zone file (zonefile*.go)       ─┐
//	Route 53 listing (route53*.go) ─┴► groups (builder.go) ─► validation (validate.go) ─► Result
//
// A group is all records with the same name and type. It becomes static records or profiles, and
// is reported as exact, approximated or unsupported. A group is imported whole or not at all.
package dnsimport
