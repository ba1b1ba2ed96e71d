// Package relay connects the rules of package gateway/disposition to the state of the cluster.
//
// arrivals.go gathers the facts about a request, from which the rules decide whether it is served,
// relayed or refused. failover.go chooses the gateways that it can be relayed to. check.go is the
// safety check for disabling a location, and monitor.go reports a gateway that cannot relay.
package relay
