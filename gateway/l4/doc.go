// Package l4 is the layer 4 proxy, which forwards TCP connections and UDP datagrams to
// backends. It binds the listeners' ports, picks a backend by TLS server name, copies
// data in both directions, and closes idle and drained connections.
//
// The caller supplies the routing decision (Options.Route), connections to backends
// (Options.Dial) and to other locations (Options.Relay), and certificates. Proxy.Apply
// creates a frontend for each address of a listener, which is bound as soon as the
// address is free.
//
// # TCP
//
// The proxy reads the PROXY protocol header and the TLS ClientHello if the listener
// needs them, routes the connection, and then dials a backend or relays it to another
// node. Connections that are plain TCP on both sides are handled by a few
// event loops. All others get one goroutine per direction.
//
// An EOF from one side is forwarded while the other direction stays open. Any other end
// resets both sides, so that neither mistakes a partial stream for a complete one.
//
// # UDP
//
// The first datagram from a client starts a session, which picks a backend and keeps it
// until the session is idle or the backend is unreachable or out of service. Sessions
// are never relayed. A disabled location serves them until the listener's Drain time has passed, and
// refuses them after that.
//
// # Timeouts and counters
//
// An open connection or session is called a flow. Once per second, a sweep adds up the
// bytes that each flow has transferred. It ends flows that are idle, whose Drain time
// has passed or whose backend evicts them, and samples the round-trip times of TCP
// clients for Options.Samples.
package l4
