// Package drill implements disaster-recovery drills: their specification, prechecks,
// abort signals, measurements and reports. It reports on real incidents with the same code.
//
// The package opens no sockets or files and holds no cluster state. A running drill is stored as a
// replicated override, in a separate layer from the overrides of operators. The override carries
// the Spec and has a lease, which each node expires by its own clock. URLs and metrics are read
// through the Fetcher and Metrics interfaces.
//
//	Schedule ─► Spec ─► Precheck ─► (the override is set on all nodes)
//	Watcher: an abort signal fires ─► Abort ─► (the override is cleared)
//	Yields: no other location is up ─► (the override is cleared)
//	Counts ─► Recorder ─► NodeLog   on each node
//	NodeLogs ─► Timeline ─► NewReport ─► Render, Encode
//	History ─► Recording ─► NewIncidentReport ─► Render
//
// Only Watcher starts goroutines, and its Shutdown waits for them. Everything else
// takes the current time as an argument.
//
// In JSON, durations are nanoseconds and timestamps are Unix milliseconds. The result
// of a drill has the JSON key "verdict".
package drill
