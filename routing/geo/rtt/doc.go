// Package rtt learns from measured round-trip times which locations are fastest
// for which clients.
//
//	gateways, posted samples ─► Batch ─► Estimator ─► Table ─► geo.Source.Table ─► routing
//
// A Batch counts the samples of each network and location, and keeps a few of them.
// Estimator.Add appends those to a short window (series.go). Estimator.Step then
//
//  1. computes the times of each network and removes what has expired (step.go);
//  2. combines networks into blocks and resolvers, and blocks into areas, counting
//     each member once however many samples it has (group.go);
//  3. changes the ranking of an entry where its times show that one location is
//     clearly faster than another (move.go), within the limit on moves (shift.go);
//  4. chooses for each entry a location that is worth measuring (explore.go);
//  5. writes the result to a Table (publish.go).
//
// A ranking changes only if measurements show a faster location, so clients stay where they are
// when their measurements expire. An entry stores only the part of its ranking that it cannot
// inherit. A network inherits from its address block, a block from its geographic area, and an area
// from the ranking by distance. When a group changes location, its members therefore move too. Each
// member's move counts against Conditions.MaxShift, so some may follow later than others.
//
// A Table holds all that a new Estimator needs to continue on another node.
// e2e/bench/latency measures the effect of the constants in this package.
//
// The package is pure: it has no clock, randomness, lock or log. node/observe/latency
// moves batches and tables between the nodes.
package rtt
