package relay

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway/wire/h1"
	"meridian/internal/random"
	"meridian/node/base/members"
	"meridian/node/observe/readiness"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// Peers describes the other nodes and connects to them.
type Peers interface {
	members.View
	// DialRelay opens a connection to the gateway of another node.
	DialRelay(context.Context, cluster.NodeID) (net.Conn, error)
}

// Options configures a Router.
type Options struct {
	Node      string
	Location  routing.LocationName
	Config    *nodefile.Gateway
	Clustered bool
	Live      func() *snapshot.Live
	Peers     Peers
	Leaving   func() bool                       // reports whether this node is shutting down
	Readiness func() *readiness.State           // if nil, no node stands aside
	Steering  func() *steering.Decisions        // if nil, no request is steered
	Verify    func(text, signature string) bool // checks the signature of a probe
	// MayShareAddress reports whether a node may be behind the same load balancer as this one.
	MayShareAddress func(*intent.Node) bool

	Random random.Source // may be nil
}

// Router implements gateway.Router and gateway.Peers.
type Router struct {
	opts         Options
	nodeIDs      atomic.Pointer[map[string]cluster.NodeID] // by node name
	downGateways atomic.Pointer[map[string]bool]           // by node name
	reported     atomic.Pointer[reportedBackends]

	mu         sync.Mutex
	transports map[cluster.NodeID]*h1.Transport
}

// New returns a Router that knows no other nodes yet.
func New(o Options) *Router {
	if o.Readiness == nil {
		ready := &readiness.State{}
		o.Readiness = func() *readiness.State { return ready }
	}
	rt := &Router{opts: o, transports: map[cluster.NodeID]*h1.Transport{}}
	rt.SetNodeIDs(nil)
	return rt
}

// Follow updates the health status of all gateways, and reports whether this one is down.
func (rt *Router) Follow(l *snapshot.Live) (down bool) {
	rt.downGateways.Store(new(downGateways(l)))
	return rt.gatewayDown(rt.opts.Node)
}

// NotReady implements gateway.Options.NotReady.
func (rt *Router) NotReady() (aside, stale bool) {
	reason := rt.opts.Readiness().Gateway
	return reason.Text != "", reason.Stale
}

// SetNodeIDs sets the IDs of the registered nodes by name. They are cached here because
// every relayed request needs one. The caller must not modify the map afterwards.
func (rt *Router) SetNodeIDs(ids map[string]cluster.NodeID) { rt.nodeIDs.Store(&ids) }

// NodeID returns the ID of a node that requests can be relayed to. ok is false if the node
// is not registered or this node has not joined the cluster.
func (rt *Router) NodeID(name string) (id cluster.NodeID, ok bool) {
	id, ok = (*rt.nodeIDs.Load())[name]
	return id, ok && rt.opts.Peers.Connected()
}
