// Package clocks compares this node's clock with those of the other nodes.
//
// The cluster's time is the median of all clocks. With an even number of nodes there are two
// middle clocks, and nobody knows which of them is right, so the time is a range. Decisions
// that depend on the date, such as whether a certificate has expired, are conclusive only if
// they are the same at both ends.
//
// Readings advance with the monotonic clock, so a step of this node's system clock shows
// immediately, and the reading of a lost node remains usable.
package clocks
