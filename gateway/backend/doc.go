// Package backend sends HTTP requests to backends, and opens TCP and UDP connections to
// them. It implements load balancing over pools, circuit breakers, ejection of failing
// addresses, connection pooling and the built-in retries.
//
// Backends.Build turns the Config of a plan into an immutable Set. Set.Find and Set.At
// return a Target, which is a backend, a pool or a plain URL. Target.Do then sends a
// request in three steps:
//
//  1. The pool picks a member whose circuit breaker admits the request.
//  2. That backend's origin picks an address that is not ejected and passes its probes.
//  3. The connection pool of that address sends the request.
//
// Target.Dial follows the first two steps and returns a Conn. The pool's Balance applies
// to both steps. The owner of a Conn or a tunnel polls its Evicted method to learn that
// the backend is no longer in service.
//
// Each call consists of up to three attempts, or more if pool members refuse
// connections. An attempt goes to one backend and counts once for its circuit breaker.
// Within an attempt, each connection to one address is called a try.
//
// The outcome of a gRPC call is its gRPC status, so it is recorded when the response ends
// rather than when it begins.
//
// A transport may send a request again if a pooled connection was closed or a stream was
// refused. Such a resend counts as one of the three attempts, but not for the breaker.
//
// NTLM and Negotiate authenticate a connection rather than a request. A request with such
// credentials never uses the shared connection pools. Its connection is pinned to the
// client in the request's record.Record, and serves that client's later requests until
// Backends.Unpin is called or the connection has been idle for too long.
//
// Mutable state lives outside the Set, so that it survives a plan change as long as the
// relevant configuration stays the same: the circuit (breaker and operator override),
// the origin (addresses, ejections and connections) and each pool's round-robin cursor.
//
// Equally preferred members are compared once a second (outliers.go), and requests are diverted
// from one that is clearly worse (divert.go). While another member works, its failures do not
// count against the gateway's location (measurement.go).
//
// While a server fails as a whole, a read gets a second attempt at another member or location (second.go).
//
// Backends.SetLocations marks the locations that pools should avoid and those whose
// loss a drill simulates. Backends.Activity reports the traffic that a location still
// receives.
//
// A record.Restriction narrows the choice for one request or connection. No attempt goes to
// a backend that it denies, and shared state such as circuit breakers is not affected.
//
// The package does not resolve host names itself. It uses Options.Names for that, and
// Options.Services for the pods of a Kubernetes Service.
package backend
