// Package pipeline processes the requests that this node serves: it matches the API and
// operation, runs the policies and calls the backend. A Pipeline is an
// http.RoundTripper, as is every layer below it. This makes a response a value that a
// policy can change or replace, and lets a retry resend the request. An http.Handler
// would have to buffer its output to allow that.
//
//	RoundTrip ─► generation, loaded once ─► match: host, longest path, operation
//	   plain program ──────────────────────────► backend.Target.Do ─► *http.Response
//	   else policy.Program.Run over a host ────►        "           ─► *http.Response
//
// A generation is an immutable snapshot of the routing tables, the compiled policies
// and the set of backends. Apply builds the next generation and swaps it in, and
// in-flight requests finish on the generation that they started on. State that must
// survive a plan change is stored in backend.Backends: circuit breakers, connections,
// schedules and ejections.
//
// Explain traces a request through the active generation without sending it.
//
// The package imports its siblings backend, breaker, expr, limit, membudget, policy and
// record. It does not depend on listeners or relays (gateway), on documents (configs), or
// on name resolution (node passes in backend.Names).
package pipeline
