// Package replica defines the records that nodes replicate, and holds one node's copy
// of them.
//
// There is one ledger (see package cluster) for each kind of record: the head of the
// newest plan, overrides, registrations, probe results, reports, secrets, temporary TXT
// records, certificates, subscriptions and notification state. For each kind, this
// package defines how a record is validated, who may write it, which of two records
// wins, and when it expires.
//
// A Set lives in memory only. Package members saves it to disk and exchanges its
// records with other nodes.
package replica
