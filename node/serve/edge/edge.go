package edge

import (
	"context"
	"log/slog"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/l4"
	"meridian/gateway/pipeline"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/startup"
	"meridian/node/serve/advertise"
	"meridian/node/serve/relay"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// APIs serves the requests that are not relayed.
type APIs interface {
	Pipeline() *pipeline.Pipeline
	ListingServices() bool
	ProbeSuspects()
}

// Options configures an Edge.
type Options struct {
	Node     string
	Location routing.LocationName
	Config   *nodefile.Gateway // nil if the node does not have the gateway role

	Live    func() *snapshot.Live
	APIs    APIs
	Router  *relay.Router
	Address *advertise.Address
	Peers   *members.Members
	CatchUp func(context.Context) // fetches the quota counters of other gateways

	AvailableMemory uint64 // how many bytes the process may use, or 0 if that is unknown

	Group      *lifecycle.Group
	Startup    *startup.Starter
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Edge runs the gateway of this node.
type Edge struct {
	opts Options

	// These are set by OpenGateway, and stay nil without the gateway role.
	apis    *pipeline.Pipeline
	gateway *gateway.Gateway
	proxy   *l4.Proxy // serves the TCP and UDP listeners of the plan
	beacon  Beacon

	// These describe the previous snapshot. Only the publisher's goroutine uses them.
	service     *configs.Service
	attractions map[endpointKey]attraction
	withdrawn   bool

	admitting chan struct{} // closed by admitConnections
}

// New returns an Edge that has no sockets yet.
func New(o Options) *Edge { return &Edge{opts: o, admitting: make(chan struct{})} }

// NotReady returns why a load balancer must not send clients to this gateway yet, or "".
func (ed *Edge) NotReady(l *snapshot.Live) string {
	if ed.opts.APIs.ListingServices() {
		return "the gateway is still listing the pods of its backends"
	}
	return ed.opts.Address.NotReady(l)
}

// Problems reports what is wrong with the gateway's address and listeners.
func (ed *Edge) Problems() []api.Problem {
	if ed.gateway == nil {
		return nil
	}
	return slices.Concat(ed.opts.Address.Problems(), ed.unboundListeners(), ed.beaconProblems(), ed.nameProblems(),
		ed.overloadProblems(), ed.proxyHeaderProblems())
}
