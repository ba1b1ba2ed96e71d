// Package api defines the wire types of the admin API: plain structs with JSON and
// documentation tags, the error kinds and the problem document. The server (admin), the
// client (admin/client) and the package that fills in the types (node) all import it.
// It imports none of them, so they can share types without depending on each other.
//
// Timestamps are in RFC 3339 format, in UTC, with fractional seconds. Optional
// timestamps are pointers and are omitted when unknown. A duration field has its unit
// in its name. Lists are never null. Names, statuses and monitor fields follow Azure
// Traffic Manager.
package api
