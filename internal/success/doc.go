// Package success decides whether requests succeed clearly less often than they did.
//
//	Counts, every second ─► History ─► Evidence, summed over all gateways ─► Alarm
//
// Worse compares two periods that the caller chooses, as a drill does. An Alarm has no such
// periods and can wake someone up, so it also requires that nearly nothing succeeds any more.
//
// The package does no I/O, and measures time in calls of History.Add.
package success
