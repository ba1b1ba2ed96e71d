// Package statefile loads and saves the state files in a node's data directory.
//
// Package store makes each write atomic and keeps the previous generation of each
// file. This package adds the node's policy for damaged files: fall back to the
// previous generation or continue without the file, and report the damage in the
// log, the events and the status.
package statefile
