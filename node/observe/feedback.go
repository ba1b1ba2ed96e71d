package observe

import (
	"net/netip"

	"meridian/dnsserver"
	"meridian/gateway"
	"meridian/healthprobe"
	"meridian/internal/network/arrivals"
	"meridian/node/state/snapshot"
)

// Feedback is what this stage measures in the serve stage. It must not be called while stages are built.
type Feedback interface {
	Server() *dnsserver.Server // returns nil without the dns role
	Gateway() *gateway.Gateway // returns nil without the gateway role
	Stranded() bool
	ProbeAddress(*healthprobe.Check, netip.Addr) (netip.Addr, error)
}

// Arrivals tells when clients last reached this node.
type Arrivals struct{ servers Feedback }

// LastQueries returns when the name server last received queries.
func (a Arrivals) LastQueries() arrivals.Times {
	if s := a.servers.Server(); s != nil {
		return s.LastQueries()
	}
	return arrivals.Times{}
}

// LastConnections is like LastQueries, for the gateway.
func (a Arrivals) LastConnections() arrivals.Times {
	if g := a.servers.Gateway(); g != nil {
		return g.Arrivals().Last()
	}
	return arrivals.Times{}
}

// Prober implements declare.Probes.
func (s *Stage) Prober() *healthprobe.NetProber { return s.Observer.Network }

// SetTargets has the targets of g probed. If they have changed, it returns a function for their results, so
// that the first answers use the health statuses of the previous run.
func (s *Stage) SetTargets(g *snapshot.Generation) (localRow func() healthprobe.Row) {
	prober := s.Observer.Prober()
	if prober == nil {
		return nil
	}
	targets := g.Targets()
	if prober.Watches(targets) {
		return nil
	}
	if err := prober.SetTargets(targets); err != nil {
		s.log.Error("probe targets not set", "error", err)
	}
	return prober.Row
}
