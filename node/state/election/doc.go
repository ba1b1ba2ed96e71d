// Package election chooses the active location of each profile with singleActive, and makes sure
// that no two locations serve it at once. It does no I/O, and takes the time as an argument.
//
// Every node sends its Status to every other once a second, and gets theirs in reply.
//
//  1. Each voter says which location it wants (wants.go). If a majority wants another one than
//     that in the Record, any node writes a Record with the next term. The highest Record wins.
//  2. A gateway that sees a Record for another location stops admitting requests, lets its open
//     ones finish, and reports that it is idle.
//  3. A voter confirms a Record once every gateway in the other locations is idle, or has had no
//     confirmation from this voter for so long that it must have stopped. When a majority has
//     confirmed it, the Record is established.
//  4. A gateway serves for Lease after it has asked, and half of the votes have confirmed an
//     established Record for its location (lease.go).
//
// A majority and a half always share a voter (quorum.go), also while the voters change (voters.go), and
// a voter never confirms two locations at once. Steps 2 to 4 make any Record safe, so an operator's
// switchover simply writes one (record.go). Leases compare only durations, so clocks need not agree.
//
// Two locations have no majority once one is lost. Each then decides alone if the other does not
// respond although its own network works, so both can be active in a partition. The same rule
// applies while an operator forces a location to be active. Nodes that were stopped first make sure
// that this has not happened meanwhile (resume.go). activation.go decides between the Records of
// locations that were out of contact during an activation, and durable.go says who must have saved a Record.
// A move begins only if the disks of those nodes work (disktest.go).
//
// A profile with primaryCheck needs no votes, because its database has elected a primary (primary.go).
package election
