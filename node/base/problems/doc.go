// Package problems collects the problems that "meridian status" shows.
//
// Most problems are derived from the current state each time the status is
// requested, and components report them through an Add function. A problem that
// cannot be derived again, such as a state file that was damaged at start-up, is
// stored in a List.
//
// A Tracker polls the problems of its node. Its findings go into the node's report
// and to the notifier. Merge adds the problems in the reports of other nodes to a
// status. Merged problems are never reported again, so a problem disappears everywhere
// when the node that has it stops reporting it.
package problems
