package disposition

// Facts is a set of things that are true of a request. It is empty on the normal path.
type Facts uint32

// The facts that are known when a request arrives.
const (
	Relayed         Facts = 1 << iota // another gateway has relayed the request
	NoPlan                            // the node has no plan to serve
	Direct                            // the host is a direct name
	DirectDenied                      // the same, and the client is not listed in gateway.direct
	DirectElsewhere                   // the host is a direct name of another location
	Outside                           // this location is outside the client's residency boundary
	Disabled                          // the location is out of service for the host's profile
	Loss                              // a loss drill affects the profile in this location
	Outage                            // an outage drill does
	Maintenance                       // the service of the host is in maintenance
	Unassigned                        // the plan does not include the node's location
	Stopping                          // the node is shutting down
	HandsOver                         // the same, and no load balancer has another gateway for its clients
	NotReady                          // the gateway lacks something that some requests need
	Stale                             // the plan or the records of the node are out of date
	GatewayDown                       // the health status of this gateway is down

	// The next four apply if only one location of the host's profile is active.

	Active          // this gateway may serve it
	Inactive        // it may not
	ActiveElsewhere // it may not, but another gateway does
	Switching       // it may not, and requests can still wait for a gateway that does

	// The next three say where DNS would send the client. None is true if that is this gateway.

	AnswerElsewhere // to another gateway
	AnswerNoMatch   // nowhere, because of a strict mapping or residency
	AnswerEmpty     // nowhere, because all endpoints are disabled

	// The next five become known while the request is being served.

	Avoided        // steering moves the request, because it would fare better elsewhere
	Full           // the gateway is at its capacity, or the service has reached its share of a limit
	Failed         // a backend has failed or stalled, and the request may have a second attempt
	NoBackend      // no usable backend is left
	DistantBackend // the usable backends should be reached through the gateways of their own regions

	stayed // the request was not relayed when it arrived
)

const (
	// withdrawn holds the facts that each mean that clients should be using another gateway.
	withdrawn = Disabled | Unassigned | HandsOver
	answers   = AnswerElsewhere | AnswerNoMatch | AnswerEmpty
	activity  = Active | Inactive | ActiveElsewhere | Switching
	later     = Avoided | Full | Failed | NoBackend | DistantBackend
)

// If returns f if condition is true, and otherwise no facts.
func (f Facts) If(condition bool) Facts {
	if condition {
		return f
	}
	return 0
}
