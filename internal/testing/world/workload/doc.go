// Package workload generates worlds with continuous traffic, and judges what automatic steering did in them.
//
// A [World] is a set of independent choices that [New] derives from a seed: the kind of traffic, the regions, the
// routing method, the size of the pools, and an incident. A runner builds a cluster with gateways, and then:
//
//  1. Sends the requests of each region's [Schedule], whatever the responses are, to the address that DNS gave.
//  2. Lets an [Application] decide each response. It begins and ends the incident, and always passes health checks.
//  3. Adds each DNS answer, each result and the nodes' statuses to a [Record].
//  4. Continues after the repair until [World.Finished] is true.
//
// [World.Judge] applies the four laws of package world to the record. Some laws compare it with a baseline, which is
// the record of the same requests with `steering: observe`. Failures and moves are taken only from what the clients
// received, so the laws do not depend on how steering works.
//
// # Terms
//
// The home of a request is the region that serves it if nothing is moved. That is the client's own region, or with
// Weighted routing the region that DNS gave. A request is served elsewhere if another region's backend responds.
//
// The package imports nothing from the product, and has no clock and no network.
package workload
