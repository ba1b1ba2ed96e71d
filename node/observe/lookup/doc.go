// Package lookup resolves the host names of endpoints. It keeps the addresses of
// flattened names up to date, provides the resolver that probes use, and checks that
// names which are returned as CNAMEs still resolve (aliases.go).
//
// The last known addresses are cached in memory and on disk, so that a resolver failure
// never causes an empty answer. A node that cannot resolve a flattened name asks the other
// nodes for its addresses (peers.go). Static names in the plan's own zones are read from
// the plan (static.go).
// They therefore need no delegation, and changes to them apply immediately. Names of profiles are looked up
// like any other. The hosts file and the search domains are not used, because an endpoint's name must mean
// the same to every node and to clients.
package lookup
