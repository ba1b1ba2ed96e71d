package node

import (
	"context"
	"net/netip"
	"time"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/gateway/l4"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/node/decide"
	"meridian/node/declare"
	"meridian/node/declare/delegation"
	"meridian/node/observe"
	"meridian/node/report"
	"meridian/node/serve"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// feedback implements the Feedback interfaces of the stages. A stage uses them to call a later one where no hook
// fits. It is connected before the first phase begins.
type feedback struct {
	declare.Probes
	declare.Elections
	declare.Playbooks
	declare.Forecasts
	requestPipeline
	gatewaySockets
	gatewayInspector
	nameServer
	relayCheck
	routedAddresses
	pastTraffic
	decide.Timeline
}

func (f *feedback) connect(o *observe.Stage, d *decide.Stage, s *serve.Stage, r *report.Stage) {
	*f = feedback{o, d.Active, d.Playbooks, d.Forecasts, s.APIs, s.Edge, s.Inspector, s.DNS, s.RelayCheck, s.Routes, r.Incidents, r.Timeline}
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

type pastTraffic interface {
	History(ctx context.Context, since, until time.Time, read func(*drill.History)) ([]string, error)
}
