// Package backup writes the state of a running node to one file, and restores such a file
// into the data directory of a new node.
//
// A backup is a tar.gz archive with these entries, in this order:
//
//	manifest.json   the format version, a summary and the list of tables
//	plan.json       the active plan and the list of earlier ones
//	records/NAME    the signed records of each table
//	state/NAME      other state files, such as the documents of earlier plans
//	SHA256SUMS      the checksums of all other entries
//
// The tables are those that package replica stores and keeps after their author has retired,
// so a new kind of record needs no change here. Records keep their signatures and versions,
// and therefore merge with newer state like those of a node that was offline. Identities and
// registrations are left out, so a restored node is a new node.
package backup
