package node

import (
	"context"
	"net/netip"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/gateway/l4"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/node/decide"
	"meridian/node/declare"
	"meridian/node/declare/delegation"
	"meridian/node/observe"
	"meridian/node/serve"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// feedback implements the Feedback interfaces of the stages. A stage uses them to call a later one where no hook
// fits. It is connected before the first phase begins.
type feedback struct {
	declare.Probes
	declare.Elections
	requestPipeline
	gatewaySockets
	gatewayInspector
	nameServer
	relayCheck
	routedAddresses
}

func (f *feedback) connect(o *observe.Stage, d *decide.Stage, s *serve.Stage) {
	*f = feedback{o, d.Active, s.APIs, s.Edge, s.Inspector, s.DNS, s.RelayCheck, s.Routes}
}

type requestPipeline interface {
	declare.APIs
	Pipeline() *pipeline.Pipeline
}

type gatewaySockets interface {
	decide.GatewayCounters
	Stranded() bool
	ListenerCounts() []l4.ListenerStatus
}

type gatewayInspector interface {
	ArrivalsOf(context.Context, *snapshot.Live, routing.LocationName) *api.Arrivals
	Drained(ctx context.Context, l *snapshot.Live, name routing.LocationName, deletesBackends bool) bool
}

type nameServer interface {
	Server() *dnsserver.Server
	Delegation() *delegation.Checker
}

type relayCheck interface {
	Relayable(context.Context, *snapshot.Live, routing.LocationName) error
}

type routedAddresses interface {
	ProbeAddress(*healthprobe.Check, netip.Addr) (netip.Addr, error)
}
