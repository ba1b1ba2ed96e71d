// Package routing decides which endpoints a client is sent to.
//
// It owns the terms of the product (Profile, Endpoint, Method, Status,
// Location, Client, Decision) and the one rule by which an answer is chosen. It
// is pure: no clock, no randomness, no sockets, no log, no lock. It imports
// nothing else of this module.
//
// Data flows one way:
//
//	Plan + ClientTable ─► Build ─► Structure          everything that does not depend on health
//	Structure + State  ─► Publish ─► Snapshot         tables
//	Snapshot + Change  ─► Update ─► Snapshot          only what a change of health or orders affects; the rest is shared
//	Snapshot + Query   ─► Decide ─► Decision          no allocation, no lock
//	Snapshot + Query   ─► Explain ─► Trace            the same rule, with every step recorded
//
// The rule is eval (eval.go). Publish calls it to fill tables over the finite
// key space, Explain calls it with a trace, tests call it as the oracle; Decide
// only reads the tables, since a query may cost less than a microsecond and no
// lock. A Structure and a Snapshot are immutable once returned and may be read
// by any number of goroutines.
//
// A Performance profile may answer a small share of some clients' queries with
// another location than their nearest, so that it gets measured (explore.go).
//
// To add a routing method: a constant and a row in algorithms (method.go), and
// a file with what the row names, as priority.go. It has to be expressed over a
// finite key space (class of clients, slot, range), or it does not fit. Then
// the tests of routing, configs and admin name the places that list the
// methods.
package routing
