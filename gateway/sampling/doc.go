// Package sampling takes samples of the round-trip time of client connections, for
// the HTTP gateway and the TCP listeners alike.
//
//	connection ─► Schedule.Due ─► Take ─► tcp.RoundTrip ─► Sink
//
// The callers decide which connections come directly from a client. Both the time
// and the client's address come from the socket, so a client can neither report a
// time nor have it recorded for another network.
package sampling
