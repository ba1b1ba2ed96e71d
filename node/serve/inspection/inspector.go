package inspection

import (
	"log/slog"
	"net/netip"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/l4"
	"meridian/gateway/pipeline"
	"meridian/gateway/record"
	"meridian/healthprobe"
	"meridian/internal/redact"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/serve/purges"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
	"meridian/routing"
)

// Edge provides this node's proxies, which are nil without the gateway role.
type Edge interface {
	Gateway() *gateway.Gateway
	Proxy() *l4.Proxy
	Alternatives(host string, client netip.Addr, why disposition.Reason, canServe record.CanServe) []gateway.Peer
}

// APIs provides this node's pipeline, which is nil without the gateway role.
type APIs interface {
	Pipeline() *pipeline.Pipeline
	ProbeResults() map[string]*healthprobe.Verdict
	AddressSource(*backend.Status) upstream.Host
}

// Router decides where requests are served.
type Router interface {
	gateway.Router
	Restrict(host string, client netip.Addr, via string) record.Restriction
	NodeID(name string) (cluster.NodeID, bool)
}

// Options configures an Inspector.
type Options struct {
	Node     string
	Location routing.LocationName
	Config   *nodefile.Gateway
	// QuietPeriod is how long a disabled location must have no traffic before it is safe
	// to stop.
	QuietPeriod time.Duration
	Started     time.Time

	Edge    Edge
	APIs    APIs
	Router  Router
	Peers   members.Peers
	Purges  *purges.Log
	RPC     rpc.Registry
	Serving func() (*snapshot.Live, error)
	// Settings describes the planned and overridden values of an object's properties.
	Settings func(l *snapshot.Live, object intent.Object, properties ...intent.Property) []api.Setting
	Redactor *redact.Redactor // may be nil
	Logger   *slog.Logger

	// ExplainSteering says why steering may relay requests for a host. It is optional. A trace mentions
	// steering and capacity without following them, because they move only a share of the requests.
	ExplainSteering func(host string) string
}

// Inspector queries the gateways of all nodes, and responds to their queries.
type Inspector struct {
	opts      Options
	backends  *survey[api.BackendState]
	listeners *survey[api.ListenerState]
}

// New registers the methods that other nodes call.
func New(o Options) *Inspector {
	in := &Inspector{opts: o}
	in.backends = newSurvey(&o, callBackends, in.localBackends)
	in.listeners = newSurvey(&o, callListeners, in.localListeners)
	callRequest.Handle(o.RPC, in.serveTrace)
	callArrive.Handle(o.RPC, in.serveCounts)
	callPurge.Handle(o.RPC, in.servePurge)
	return in
}
