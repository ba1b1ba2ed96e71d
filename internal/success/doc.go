// Package success decides whether requests succeed clearly less often than they did.
//
//	Counts, every second ─► History ─► Evidence, summed over all gateways ─► Alarm
//
// Ratio.Differs is the one significance test of steering, trials and alerts. Worse applies it to the
// share of bad requests in two periods, and Fewer to their number. An Alarm can wake someone up, so it also
// requires that nearly nothing succeeds any more.
//
// The package does no I/O, and measures time in calls of History.Add.
package success
