package edge

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/l4"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/gateway/policy/subscription"
	"meridian/node/current"
	"meridian/node/edge/quotasync"
	"meridian/node/members"
	"meridian/node/members/rpc"
	"meridian/node/support/lifecycle"
	"meridian/node/support/startup"
	"meridian/node/support/statefile"
	"meridian/routing"
)

// Registry is the edge's view of the registered nodes and their reports.
type Registry interface {
	Directory() intent.Registry
	Registered() []members.Registration
	Others() []members.Registration
	Reachable() []members.Registration
	Reports() map[cluster.NodeID]members.Report
	Find(node string) (intent.Node, error)
	NameOf(cluster.NodeID) string
}

// Transport connects to other nodes.
type Transport interface {
	members.Caller
	// Connected reports whether this node has joined a cluster.
	Connected() bool
	// DialRelay opens a connection to the gateway of another node.
	DialRelay(context.Context, cluster.NodeID) (net.Conn, error)
}

// Snapshots provides the active snapshot.
type Snapshots interface {
	// Load returns nil if there is no active plan yet.
	Load() *current.Live
	// Serving returns an api.Unavailable error in that case.
	Serving() (*current.Live, error)
}

// Options configures an Edge.
type Options struct {
	Node     string
	Location routing.LocationName
	Config   *configs.NodeGateway // nil if the node does not have the gateway role
	// GossipKeyFile is the source of the shared session cookie key. It is empty on a
	// standalone node.
	GossipKeyFile string
	Resolvers     []netip.AddrPort // recursive DNS servers for the names of backends
	// QuietPeriod is how long a disabled location must have no traffic before it is safe
	// to stop.
	QuietPeriod time.Duration
	// AvailableMemory is how many bytes the process may use, or 0 if that is unknown.
	AvailableMemory uint64

	Snapshots Snapshots
	Registry  Registry
	Transport Transport
	Leaving   func() bool               // reports whether this node is shutting down
	Reaches   func(cluster.NodeID) bool // reports whether gossip reaches another node
	// Secret returns the value of a secret.
	Secret func(name string) (value string, ok bool)
	// PipelineConfig returns this node's pipeline configuration for a service.
	PipelineConfig func(*configs.Service) pipeline.Config
	// Subscriptions returns the current subscriptions by key.
	Subscriptions func() *subscription.Index
	// Settings describes the planned and overridden values of an object's properties.
	Settings func(l *current.Live, object intent.Object, properties ...intent.Property) []api.Setting

	Event      func(kind, subject, format string, args ...any)
	Group      *lifecycle.Group
	State      *statefile.Dir
	Startup    *startup.Starter
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

func (o *Options) clustered() bool { return o.GossipKeyFile != "" }

// Edge runs the gateway of this node, and reports on the gateways of all nodes. On a node
// without the gateway role it only reports.
type Edge struct {
	opts Options

	counters  policy.Counters
	quotaSync *quotasync.Syncer

	// These are set by OpenPipeline and OpenGateway, and stay nil without the gateway role.
	apis    *apiServer
	gateway *gateway.Gateway
	proxy   *l4.Proxy // serves the TCP and UDP listeners of the plan
	beacon  Beacon

	advertised atomic.Pointer[advertisement] // nil without the gateway role

	downGateways atomic.Pointer[map[string]bool] // by node name
	reported     atomic.Pointer[reportedBackends]

	// These hold the previous arguments of followAnswers, on the publisher's goroutine.
	attractions map[endpointKey]attraction
	withdrawn   bool

	backends  *survey[api.BackendState]
	listeners *survey[api.ListenerState]
	reportDue chan struct{}                             // signals that a circuit breaker has changed
	admitting chan struct{}                             // closed by admitConnections
	nodeIDs   atomic.Pointer[map[string]cluster.NodeID] // the registered nodes, by name
}

// New returns an Edge that has no sockets yet, so that its Handlers can be registered
// before the cluster is bound. Call OpenPipeline and OpenGateway next.
func New(o Options) *Edge {
	ed := &Edge{opts: o, reportDue: make(chan struct{}, 1), admitting: make(chan struct{})}
	ed.backends = newSurvey(&o, callBackends, ed.localBackends)
	ed.listeners = newSurvey(&o, callListeners, ed.localListeners)
	ed.SetNodeIDs(nil)
	ed.newQuotas()
	return ed
}

// Handlers returns the RPC methods that other nodes call.
func (ed *Edge) Handlers() map[string]cluster.Handler {
	handlers := rpc.Mux{
		callLimits:  ed.receiveLimits,
		callRequest: ed.serveTrace,
	}
	callArrive.Handle(handlers, ed.serveCounts)
	callPurge.Handle(handlers, ed.servePurge)
	ed.backends.method.Handle(handlers, ed.backends.serve)
	ed.listeners.method.Handle(handlers, ed.listeners.serve)
	maps.Copy(handlers, ed.quotaSync.Handlers())
	return handlers
}

// SetNodeIDs sets the IDs of the registered nodes by name. They are cached here because
// every relayed request needs one. The caller must not modify the map afterwards.
func (ed *Edge) SetNodeIDs(ids map[string]cluster.NodeID) { ed.nodeIDs.Store(&ids) }

// NodeID returns the ID of a node that requests can be relayed to. ok is false if the node
// is not registered or this node has not joined the cluster.
func (ed *Edge) NodeID(name string) (id cluster.NodeID, ok bool) {
	id, ok = (*ed.nodeIDs.Load())[name]
	return id, ok && ed.opts.Transport.Connected()
}

// Problems reports what is wrong with this node's gateway, its backends and its listeners.
func (ed *Edge) Problems(l *current.Live) []api.Problem {
	return slices.Concat(ed.advertiseProblems(), ed.refusedBackends(), ed.externalProblems(l), ed.providerProblems(), ed.failingBackends(l), ed.serviceProblems(l), ed.unboundListeners(), ed.cacheProblems(), ed.beaconProblems(), ed.quotaProblems())
}
