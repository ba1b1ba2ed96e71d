// Package dnssec stores and replicates the DNSSEC keys of the zones, and runs the rollover
// procedure of internal/dnssec.
//
// Each zone has one record, which is encrypted with the secrets key. Any node may write it.
// Concurrent versions are all kept until a later one has merged them, so no key is lost
// (records.go). Signing needs only this record and the plan, and never another node.
//
// The primary creates and distributes keys before it commits a plan that needs them, and
// holds a plan that would break validation (safety.go). It also polls the name servers
// (nodes.go, servers.go) and the parent zones (parent.go), and writes the results into the record if
// they have changed (rollover.go). Every node can therefore report the status, and a new
// primary continues where the last one stopped.
//
// A second, unencrypted record says whether a DS record may exist (dsstate.go). While one
// may, a node signs or refuses, whatever its plan says, unless the DS record is evidently stale
// (signing.go). Every name server checks the parents itself (survey.go), because its records may
// be outdated.
package dnssec
