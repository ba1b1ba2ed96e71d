package observer

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/configs/nodefile"
	"meridian/healthprobe"
	"meridian/internal/network/arrivals"
	"meridian/internal/storage/store"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/members/rpc"
	"meridian/node/base/replica"
	"meridian/node/base/statefile"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Publisher receives the observations, and decides the health status from them.
type Publisher interface {
	ObserveLocal(row healthprobe.Row, then func(*healthprobe.Quorum))
	ObservePeers(rows []publisher.ObserverRow, gone []string)
	RestoreFrozen(map[healthprobe.TargetID]healthprobe.Decision)
	SetIsolated(bool)
}

// Options configures an Observer.
type Options struct {
	Node     string
	Location routing.LocationName
	Config   nodefile.Probe
	Dialer   healthprobe.Dialer     // connects to targets and references; a net.Dialer if nil
	Allowed  func(netip.Addr) error // see healthprobe.ProberOptions
	Sign     func(string) string    // signs a text for all nodes
	// ProbeAddress is healthprobe.ProberOptions.Address.
	ProbeAddress func(*healthprobe.Check, netip.Addr) (netip.Addr, error)

	ClusterTime func(now time.Time) (earliest, latest time.Time) // see healthprobe.ProberOptions

	LastQueries, LastConnections func() arrivals.Times // see healthprobe.Options; may be nil
	Serving                      func() bool           // reports whether this node's gateway accepts requests; may be nil

	Live      func() *snapshot.Live // returns the active snapshot, or nil if there is none yet
	Publisher Publisher
	Registry  members.View
	RPC       rpc.Registry
	Records   *replica.Set
	Reports   *replica.Table[nodereport.Report]

	AllowForgetting func(until time.Time) // see members.Registrations

	Changed    func(healthprobe.Transition) // called when this node's result for a target changes; may be nil
	Event      func(kind, subject, format string, args ...any)
	Group      *lifecycle.Group
	State      *statefile.Dir
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Observer probes targets and passes the results of all nodes to the publisher.
type Observer struct {
	Network     *healthprobe.NetProber // nil unless OpenProber was called
	opts        Options
	rows        *replica.Table[cluster.Version]
	prober      *healthprobe.Monitor // nil unless OpenProber was called
	frozenSaver store.Saver
	healthSaver store.Saver
	unsaved     chan struct{}             // signals that the status of a target has changed
	lastContact atomic.Pointer[time.Time] // when this node last reached most locations

	rowsMu sync.Mutex
	newest map[string]peerRow // the last row that was passed to the publisher, by key

	// Only SendRow uses these.
	sent     healthprobe.Row
	sentKeys []string // the keys of its parts; empty if it was not written completely

	// Only Tick writes to these.
	lastIsolated time.Time               // when this node last failed to reach most locations
	silent       map[cluster.NodeID]bool // nodes whose reports are overdue
	heartbeat    time.Time               // when the gateways of peered locations were last probed
	lag          lagDetector
	clock        clockWatch
	memberStates map[cluster.NodeID]cluster.MemberState // the gossip states that were last logged
}

// New returns an Observer that follows the results of other nodes. A node with the probe
// role also calls OpenProber.
func New(o Options) *Observer {
	ob := &Observer{opts: o, newest: map[string]peerRow{}, memberStates: map[cluster.NodeID]cluster.MemberState{}}
	ob.frozenSaver.Save = ob.saveFrozen
	ob.healthSaver.Save, ob.unsaved = ob.saveHealth, make(chan struct{}, 1)
	ob.lastContact.Store(new(o.Group.Started()))
	ob.clock.epoch = o.Group.Started()
	ob.rows = declareRows(o.Records)
	ob.rows.Any.Watch(replica.Watcher{Changed: ob.RowsChanged})
	CallRelease.Handle(o.RPC, ob.serveRelease)
	return ob
}

// Prober returns the monitor that runs this node's probes, or nil if the node does not
// have the probe role.
func (ob *Observer) Prober() *healthprobe.Monitor { return ob.prober }
