// Package api holds the wire types of the admin API: plain structs with JSON
// and documentation tags, the kinds of error and the problem document. The
// server (admin), the client (admin/client) and the package that fills the types
// (node) share it and it imports none of them, so that they do not depend on
// each other.
//
// Instants are RFC 3339 with fractions of a second, in UTC. Optional instants
// are pointers and absent when unknown. Durations carry their unit in the
// field's name. Lists are never null. Names, statuses and monitor fields are
// Azure Traffic Manager's.
package api
