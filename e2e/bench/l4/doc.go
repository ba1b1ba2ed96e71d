//go:build linux

// Command l4 measures what TCP connections and UDP datagrams cost Meridian's
// listeners and their peers, side by side in one run.
//
// Every proxy has one core and the same two backends, which send back what they
// get. Load generator and backends have the other core. The trials:
//
//	exchanges    100 octets there and back, on kept connections, as fast as it goes
//	paced        the same at a fixed rate, each at its own moment
//	connections  a connection for each exchange; the backend closes it
//	bulk         500 kB there and back: what is counted is 1 MB
//	datagrams    100 octets there and back by UDP, from one socket per session
//
// Each response is compared: a wrong or missing one makes the run fail.
//
// It sends to loopback addresses only, to processes that it has started itself,
// and ends them by their ids. Of this module it imports e2e/bench/rig only.
package main
