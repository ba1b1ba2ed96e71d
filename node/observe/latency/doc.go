// Package latency learns the round-trip times between clients and locations, and
// keeps one learned table for the whole cluster.
//
//	gateway, name server ─► Collector ─► taken in each round ─┐
//	Service.Post ─────────────────────────────────────────────┴► learner: rtt.Estimator ─► table
//	table ─► pushed to or fetched by every node ─► Options.Apply, data directory
//
// # The learner
//
// One node runs the estimator (learner.go). Each node works out which one from
// the reports that all nodes exchange every second, so there is no election, and
// each side of a partition has its own learner. The table is the learner's only
// state: a node that takes over fetches the newest one and continues from it.
// Samples that the previous learner had not published yet are lost.
//
// # Replication
//
// Tables are too large for gossip, so a report carries only the version. Small
// tables are pushed to all nodes, and any node that sees a higher version in a
// report fetches it from a node that has it (replicate.go). pace.go limits how
// often large tables are published.
//
// # The order of versions
//
// Versions are totally ordered (nodereport.TableVersion), and a node only ever moves
// to a higher one, so all nodes converge. A later reset ranks first. Next comes the
// number of versions published in contact with at least half of the nodes: a
// small side of a partition, or a node that knows no other, cannot raise it, however
// much it publishes. The clock matters only between two resets that were made
// without knowledge of each other.
package latency
