// Package state is the stage that publishes what a node knows: the snapshot from which it serves, its events,
// its problems and its report to the other nodes. The components of later stages add to these through Hooks.
package state
