package bgp

import "meridian/configs/nodefile"

// facts describe one node with regard to one route.
type facts struct {
	noPlan     bool
	unassigned bool // the machine does not have the address
	stopping   bool
	closing    bool // the node is stopping, and is about to close its listeners
	notReady   bool // the gateway or name server stands aside; see package readiness
	covered    bool // another node announces the address

	// These apply only to a backup.
	withheld bool // the node's location is disabled, in a drill, or not in the plan
	unowned  bool // no other node advertises the address
	confined bool // some clients of the address must not be sent to the node's location
}

// decision is the result of decide.
type decision struct {
	announce bool
	planned  bool // the route is not withdrawn because of a fault
	reason   string
}

// decide applies the first rule that matches.
//
// Health checks play no part, and neither does a disable for a gateway's own address. Such a gateway
// relays its requests, which loses none of them, whereas moving a route resets connections.
func decide(kind nodefile.BGPRouteKind, f facts) decision {
	backup := kind == nodefile.BGPBackup
	// The last node with an address keeps it, because a poor response is better than none.
	yields := backup || f.covered
	for _, rule := range []struct {
		matches, planned bool
		reason           string
	}{
		{f.closing, true, "the node is stopping"},
		{f.noPlan, false, "the node has no plan"},
		{f.unassigned, false, "the address is not assigned to this machine"},
		{f.stopping && yields && kind != nodefile.BGPGateway, true, "the node is stopping"},
		{backup && f.unowned, true, "no other node advertises the address"},
		{backup && f.confined, true, "residency or a strict mapping keeps clients of the address out of this location"},
		{backup && f.withheld, true, "the location is out of service"},
		{f.notReady && yields, false, "the node is not ready"},
	} {
		if rule.matches {
			return decision{planned: rule.planned, reason: rule.reason}
		}
	}
	switch {
	case f.stopping && kind == nodefile.BGPGateway:
		return decision{announce: true, reason: "the gateway is still closing its connections"}
	case f.stopping, f.notReady:
		return decision{announce: true, reason: "no other node announces the address"}
	}
	return decision{announce: true, reason: "the node is ready"}
}
