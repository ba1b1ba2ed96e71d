// Package steering moves traffic away from locations whose requests fail, hang or exceed their
// capacity. It does no I/O, and takes time and randomness as arguments.
//
//	requests of all gateways, reports of DNS-only locations ─► Controller ─► Decisions
//	Decisions ─► gateways relay requests immediately (Limiter, Decisions.Place)
//	          └► name servers move clients within a TTL (Move.Shed)
//
// Package outlier decides which failing locations lose requests, and how many (avoid.go).
//
// The share of clients that DNS moves away from an overloaded location is computed from a model. A
// feedback loop would oscillate, because cached answers delay the effect of each change. The model
// divides the measured request rates among each profile's recent DNS clients (demand.go), and Solve
// finds the shares that keep each location within its capacity. If the model is wrong, the gateways
// relay the excess requests.
//
// Locations without gateways (DNS-only) have no measured request rates. Their share is based on a
// moving average of the load that they report (reported.go).
//
// Callers decide where a client may go, with routing.Snapshot.SteeringChoices, so steering
// cannot cross a residency boundary, undo an override or activate a standby.
package steering
