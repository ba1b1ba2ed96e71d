// Package l4 passes TCP connections and UDP datagrams of clients on to backends:
// it owns the ports of listeners, the choice of a backend by TLS server name,
// the copying in both directions, the end of idle and of drained connections,
// and the counts of all this.
//
// It imports gateway/backend for the type of a connection to a backend,
// gateway/sampling, tcp and udp. Connections to backends (Options.Dial), the
// decision where a connection is served (Options.Route), the way to other
// locations (Options.Relay) and certificates are passed in.
//
//	Apply ─► front: one address, bound as soon as it is free
//	          └► connection: PROXY header ─► TLS ─► Route ─► Dial, or Relay to a node
//	                          ├► loop: plain TCP at both ends, many connections in one goroutine
//	                          └► two lanes: all others, a goroutine for each direction
//
// The first datagram of a UDP client begins a session, which chooses a backend and
// keeps it:
//
//	Apply ─► front ─► port: the socket, and the sessions by client
//	                   └► session: Route ─► Dial ─► a mover, until it is idle or the backend is gone
//
// Sessions are not relayed to other locations: a disabled one serves them until
// connections have had their Drain, and refuses them then.
//
// All that is open, a connection or a UDP session, is a flow. One loop looks at
// all flows every second: it adds up what they have moved, and ends those that
// are idle, or that have stayed too long after the location was disabled. It
// also samples the round-trip times of TCP clients (Options.Samples).
//
// An end of the stream is passed on while the other direction goes on. Whatever
// else ends a connection resets both sides, so that nobody takes a part of a
// stream for the whole.
package l4
