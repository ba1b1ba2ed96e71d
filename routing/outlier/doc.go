// Package outlier moves requests away from a peer that has become worse, for as long as that helps.
// The peers are the members of a pool, or the locations of a profile.
//
//	requests ─► Meter ─► a Sample every second ─► Detector ─► the share that each peer keeps
//
// Peers get different kinds of requests, so comparing them with each other proves nothing. Every
// move is an experiment instead:
//
//  1. A peer is suspected if it is worse than its own past, and the others are not (past.go, suspicion.go).
//  2. A small share of its requests moves. They come from the same clients as those that stay, so
//     the two can be compared. If a destination does no better, the next is tried (trial.go).
//  3. The move grows in stages while it helps, and the peer gets its requests back in stages (stages.go).
//  4. A destination that becomes worse gets fewer requests, or none (destinations.go).
//
// Each comparison with the past allows for the clients that DNS has moved (displaced.go).
// Bad results of a few clients or URLs are no evidence (confined.go). If nothing succeeds at a peer,
// its requests move without waiting for the Detector (outage.go).
// Requests that move because a peer is full are judged afterwards (overflow.go).
//
// The package does no I/O, and takes the time as an argument.
package outlier
