// Package world generates test worlds, and judges what a cluster did in them.
//
// A [World] is a set of independent choices that [New] derives from a seed: the setup, the network and the faults.
// The package knows what is true in a world, such as which location works for which client, without asking the
// product. A runner builds the world, on fake time or with real processes, and fills a [Record] in these steps:
//
//  1. Start the cluster, wait until it has settled, and record the phase Before.
//  2. Make each region with the fault [Flapping] go dark and return until it is held down.
//  3. Inject the other faults, and record the phase During for longer than the detection time plus one TTL.
//  4. Run each command that [Suggested] finds in the statuses, record the clients, and undo the command.
//  5. Repair the faults, and record the phase After.
//
// [World.Judge] then applies four laws to the record: served, no harm, truth and recovery.
//
// An [Exercise] adds steady traffic, a second service, a second node, applications that fail behind a passing probe,
// and an operator who drills or disables a location. If a drill is met, the runner makes that location go dark, so
// that [Exercise.Judge] can compare the drill with a real loss.
//
// # Topology
//
// Each region has one node and one application behind an edge router. Clients are on the Internet near a region, so
// a region's faults do not cut off its clients. Network faults are firewall rules at the edge, and do not affect
// traffic inside a region. A backend can be reached only from its own region. Nodes gossip over IPv4, unless the
// network has only IPv6. A client's resolver uses any name server that it can reach over either address family.
//
// The package imports nothing from the product, and has no clock and no network.
package world
