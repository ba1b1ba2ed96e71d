// Package backend sends requests, and makes connections for streams and
// datagrams: it owns backends with their breakers, addresses and connections,
// pools that choose among them, attempts and the built-in retries.
//
// It imports gateway/breaker, tcp, and of gateway/h1 the errors only: names are
// looked up by Options.Names, connections are used by Options.Transport.
//
//	Config ─Build─► Set ─Find, At─► Target ─Do─► pool: member whose breaker admits
//	                                              └► backend: address that is not ejected
//	                                                  └► RoundTripper of the address ─► answer
//
// Target.Dial takes the same way and ends with a Conn in place of an answer.
//
// Backends.SetLocations names the locations that pools should avoid, and those
// whose loss a drill simulates. Backends.Activity reports what is still sent to a
// location.
//
// A Set is one immutable generation. It refers to parts that are kept, by
// identity, when the plan changes: the circuit (breaker, orders), the origin
// (addresses, ejections, connections), the rotor of a pool's schedule.
package backend
