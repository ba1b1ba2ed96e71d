// Package intent defines the replicated values behind operator overrides: their layers,
// their expiry, the resolution of concurrent changes, and how they combine with the
// plan into the effective state. It also defines the ordering of plan versions and the
// node registry.
//
// The package is pure. It uses no clock, randomness, sockets, logs or locks, takes the
// current time as an argument, and imports no other package of this module. Package
// cluster replicates the values as opaque records, package node applies them to the
// published state, and node/declare/overrides uses this package to preview a command.
//
//	Command ─► Drafts ─► Admit ─► Stamp ─► (signed, sent) ─► Values ─► Resolve ─► Fold ─► Effective
//
// Values with the same key are ordered causally: a new value supersedes those that its author had
// already seen. Value.Displaces reports whether one value supersedes another, and Resolve picks the
// winner among the values that have not been superseded. Fold applies the winners to the plan and
// blocks any override that would leave too few locations enabled.
package intent
