// Package routing decides which endpoints a client is sent to.
//
// It defines the core types (Profile, Endpoint, Method, Status, Location, Client,
// Decision) and the algorithm that chooses a DNS answer. It uses no clock, randomness,
// sockets, logging or locks, and imports no other package of this module.
//
// Data flows in one direction:
//
//	Plan + ClientTable ─► Build ─► Structure    the parts that do not depend on health
//	Structure + State  ─► Publish ─► Snapshot   precomputed lookup tables
//	Snapshot + Change  ─► Update ─► Snapshot    recomputes only the affected tables
//	Snapshot + Query   ─► Decide ─► Decision    does not allocate or lock
//	Snapshot + Query   ─► Explain ─► Trace      records every step of the decision
//
// A decision follows a path through a graph whose nodes are profiles and sets of gateways.
// Health and overrides put each endpoint into a Tier (assess.go), and the profile's routing
// method chooses among the endpoints in the best tier. Within a profile, an endpoint is
// identified by its index, called its ordinal.
//
// Each method has two forms. Explain evaluates it directly for one query (eval.go), and
// Publish precomputes it as a lookup table (table.go). Tests check that the two agree.
// Decide only reads the tables, so a query takes less than a microsecond. Structures and
// Snapshots are immutable and safe for concurrent use.
//
// A Performance profile may answer a small share of a client's queries with a location
// other than the nearest, in order to measure its latency (explore.go).
//
// A client with a private or reserved subnet is located by its resolver (position.go).
//
// A Geographic profile with Residency never fails over out of a client's boundary
// (residency.go). Gateways apply the same limit to requests with Structure.Boundary.
//
// To add a routing method, add a constant and an entry in algorithms (method.go), and
// implement it in a new file like priority.go. The method must choose by a key with a
// finite number of values, such as a client class, a hash slot or an address range. The
// tests of routing, configs and admin will then point out the other places that list
// the methods.
package routing
