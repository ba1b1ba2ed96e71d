// Package subprocess starts programs that end with this one.
//
// It owns how they are tied to this process, whom a signal reaches, and where
// their output goes. When to start, end or repeat one is decided by who uses it.
// It imports nothing of this module.
//
//	Program ─► Start ─► Process: Signal, Ended ─► Failure, with the end of the log
package subprocess
