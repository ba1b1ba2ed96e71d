// Package election chooses the active location of each profile with singleActive, and makes sure that no two
// locations serve it at once. It does no I/O, and takes the time as an argument.
//
// A Raft group agrees on a State, with one Record for each profile. Every node also sends its Status to every
// other once a second. That spreads the State and the leases to the nodes that do not vote.
//
// The leader moves a profile in three steps (moves.go):
//
//  1. It commits a closed Record. A gateway that sees it admits no more requests, and reports when it is idle.
//  2. It waits until the gateways of the location are idle, or until their leases have expired.
//  3. It commits an open Record for the next location, and deposes the previous one.
//
// Gateways need a lease only if the voters are in three or more locations (lease.go). With fewer, the active
// location serves alone, so a move has to wait for its gateways to respond. Leases compare only durations.
//
// Two decisions must work without a majority: an operator's activation (activation.go), and following the
// database (primary.go). A node records them in a Claim, which takes precedence over the Record until the leader
// has committed it. Rival claims leave a profile without an active location.
//
// If a plan serves a profile without singleActive, the leader clears its Record.
// membership.go says when a group is founded, and which nodes vote.
package election
