//go:build linux

// Command dns measures what a DNS query costs Meridian and its peers, side by
// side in one run.
//
// Every server gets the same zone and one core; the load generator has the
// other. The rounds are interleaved (A B C A B C …), so that other load on the
// machine affects all of them alike, and the result is a ratio. Each reply is
// parsed and compared with what the server was configured to serve: a wrong or
// missing one is counted and makes the run fail.
//
//	world (names, sites, countries) ─► server.prepare ─► configuration files
//	role ─► question ─► load (closed or paced) ─► reply ─► tally
//	/proc ─► CPU ticks before and after ─► µs per query ─► report
//
// With -dnssec the zones are signed. Every reply to a query with the DO bit must have
// signatures, and a sample is verified after each trial. With -flood, Meridian alone
// gets more random names than it may sign, while other clients count their answers.
//
// It sends to loopback addresses only, to processes that it has started itself,
// and ends them by their ids. Of this module it imports e2e/bench/rig only: its DNS
// code is separate from the product's on purpose.
package main
