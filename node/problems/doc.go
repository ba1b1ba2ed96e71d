// Package problems collects the problems that "meridian status" shows.
//
// Most problems are derived from the current state each time the status is
// requested, and components report them through an Add function. A problem that
// cannot be derived again, such as a state file that was damaged at start-up, is
// stored in a List.
package problems
