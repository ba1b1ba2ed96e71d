// Package sampling measures the round-trip time of client connections, for both the
// HTTP gateway and the TCP listeners.
//
// Each connection has a Schedule. When Schedule.Due returns true, the caller calls
// Take, which reads the round-trip time from the kernel and passes it to a Sink. The
// caller decides which connections come directly from a client. The time and the
// client's address both come from the socket, so a client can neither report a false
// time nor have it recorded for another network.
package sampling
