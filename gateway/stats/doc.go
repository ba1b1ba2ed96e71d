// Package stats counts the requests of a gateway by outcome, API and profile, and tracks the late
// requests at a disabled location. A Recorder holds the live counters. They are read as Counts, which
// drills and autoscaling use, or as Prometheus metrics.
package stats
