package views

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/dnsserver"
	"meridian/gateway"
	"meridian/healthprobe"
	"meridian/internal/redact"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/node/base/replica"
	"meridian/node/decide/steering"
	"meridian/node/declare/overrides"
	"meridian/node/declare/plans"
	"meridian/node/declare/secretstore"
	"meridian/node/observe/readiness"
	"meridian/node/report/causes"
	"meridian/node/serve/edge"
	"meridian/node/serve/inspection"
	"meridian/node/state/journal"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Options are the parameters of New. All are required, except where noted.
type Options struct {
	Self    intent.Node       // this node's name, location, roles and version
	Started time.Time         // when this node started
	DataDir string            // named in the advice for a full disk
	Probe   nodefile.Probe    // the probe section of the node file
	Cluster *nodefile.Cluster // nil on a standalone node

	Snapshots  *publisher.Publisher
	Peers      *members.Members
	Leaving    func() bool // reports whether this node is shutting down
	Keys       *members.GossipKeys
	Records    *replica.Set
	Rows       *replica.Table[cluster.Version] // the probe results of all nodes
	Overrides  *overrides.Overrides
	Plans      *plans.Status
	Primary    func() cluster.NodeID
	Promote    func(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error)
	Secrets    *secretstore.Store
	Gateways   *inspection.Inspector
	Edge       *edge.Edge
	Unassigned func(*snapshot.Generation) bool // reports whether a plan omits this node's location
	Journal    *journal.Journal
	Steering   *steering.Gates

	DNS     *dnsserver.Server    // nil without the dns role
	Gateway *gateway.Gateway     // nil without the gateway role
	Prober  *healthprobe.Monitor // nil without the probe role

	TimeFor func(now, notBefore, notAfter time.Time) time.Time // see clocks.Clocks

	Readiness    func() *readiness.State // returns which nodes stand aside
	Slow         func() bool             // reports whether this process is running slowly
	Headroom     func(*snapshot.Live) []api.Headroom
	Units        func(*snapshot.Live) []api.Autoscale // summarizes autoscaling
	NoteSteering func(*snapshot.Live, *routing.Trace) // adds notes on flattened names to a trace

	PlanChanges    func() []api.Event
	SecretProfiles func(l *snapshot.Live, name string) []string
	Concerns       func(api.EventQuery, api.Event) bool // see timeline.Timeline.Matches

	Causes       *causes.Finder
	Problems     *problems.List
	Tracker      *problems.Tracker
	Redactor     *redact.Redactor                   // may be nil
	DiskError    func() error                       // returns why the data directory cannot be written
	FindProblems func(*snapshot.Live) []api.Problem // problems of the components
}

// Views implements the parts of the admin API that combine data from several components.
type Views struct {
	adminAddr     func() net.Addr // nil without an admin API
	o             Options
	outageRecords atomic.Pointer[map[string]outageRecord]            // by subject
	lostSince     atomic.Pointer[map[routing.LocationName]time.Time] // see lowerPlanned

	snapshotProblems atomic.Pointer[snapshotProblems] // of the latest snapshot
}

// New returns a Views.
func New(o Options) *Views { return &Views{o: o} }

// here returns the location of this node.
func (vw *Views) here() routing.LocationName { return routing.LocationName(vw.o.Self.Location) }

// ShowAdminAddr adds a listener to the status, unless addr returns nil. It must be called before the node starts.
func (vw *Views) ShowAdminAddr(addr func() net.Addr) { vw.adminAddr = addr }
