// Package incident records the traffic of a node, and reports on past periods.
//
// A Recorder reads the node's counters every second. It writes their increase to two streams of
// package history: in short intervals, which are kept for days, and in long ones, which are kept
// for weeks. The more profiles have traffic, the longer their intervals are, so that the disk
// space needed hardly depends on their number.
//
// A Reader spreads the records of all nodes over equal steps, and fills the gaps of one stream from
// the other. Package drill turns the result and the timeline's events into a report.
package incident
