// Package breaker implements the circuit breaker of one backend on one gateway.
//
// It is a pure state machine without locks, clocks, logging or goroutines. The time and
// random numbers are passed in, and transitions are returned. The caller, package
// backend, holds a lock and publishes transitions after releasing it. The package
// imports nothing else from this module.
//
// For each attempt, the caller obtains a Permit from Admit and passes it to Record
// along with the Outcome. Advance applies transitions that are due to time alone, and
// Force applies an operator's override. Status and Wait inspect the state without
// changing it.
//
// By default a breaker behaves as in Azure API Management. When the rule's condition is
// met, it opens for TripDuration, or for the time in Retry-After. The response that
// trips it is still passed to the client. Afterwards it closes fully, with its counters
// at zero. If the rule has HalfOpen set, some probes must succeed first. Each probe
// holds a lease that expires, so a lost outcome cannot block recovery.
//
// A breaker does not compare backends, so it opens even if all of them fail equally.
// Automatic steering is the better protection against such errors.
//
// Every state change starts a new generation. A permit belongs to the generation that
// granted it, and its outcome is ignored in any other.
//
// A Row is the summary of its breakers that a gateway publishes to the cluster. It has
// a bounded size, and encodes times as offsets so that it does not depend on
// synchronized clocks.
package breaker
