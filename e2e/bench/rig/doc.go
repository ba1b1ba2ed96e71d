//go:build linux

// Package rig runs servers under test and measures them. The benchmarks below
// bench share it, whatever protocol they use.
//
// It owns the processes that it starts: each in a folder of its own, at a
// loopback address of its own, on one core, ended by its id. It imports nothing
// of this module and contains no protocol: the caller configures the server and
// checks its answers.
//
//	Settings (flags) ─► Launch: Program ─► Place ─► prepare ─► Process ─► ready ─► Server
//	Rounds: every trial of every server in turn ─► Server.Charge ─► CPU, memory
//	latencies ─► Histogram; samples of rounds ─► Spread ─► the caller's report
//
// For proxies it has the rest too: a Stage of backends and proxies, the Load of
// Trials with an Exchange each, and the Report with its PairedRatio and Counts.
package rig
