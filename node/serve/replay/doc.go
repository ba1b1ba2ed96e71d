// Package replay reproduces the DNS answers of an earlier time.
//
// Routing is a pure function, so no query has to be stored. The Recorder of each name server writes
// the inputs of its answers whenever they change. record.go, state.go and latency.go define the
// stored format, which later releases must be able to read.
//
// The Replayer finds each name server's inputs at a given time (read.go), compiles them
// (compile.go), and asks the resulting view as the DNS server would (answers.go). causes.go finds
// the events that explain why endpoints were not available.
package replay
