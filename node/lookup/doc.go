// Package lookup looks up the names of endpoints: those that are flattened into
// addresses, those that are probed, and those that are answered as they are.
//
// The last known addresses are kept, on disk too: a failed resolver empties no
// answer.
package lookup
