// Package stats counts the requests of a gateway by outcome, API and profile, and tracks the late
// requests at a disabled location. A Recorder holds the live counters. They are read as Counts, which
// drills and autoscaling use, or as Prometheus metrics. The metrics of a service (service.go) count each
// request once, at the gateway that its client is connected to, so that they can be added up.
package stats
