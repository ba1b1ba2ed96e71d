package members

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/members/nodereport"
	"meridian/node/overrides/overridetable"
	"meridian/node/replica"
	"meridian/node/support/lifecycle"
	"meridian/node/support/startup"
)

// Options are the parameters of New. All are required, except where noted.
type Options struct {
	Self    intent.Node          // the fixed part of this node's registration; see Describe
	Cluster *configs.NodeCluster // nil on a standalone node

	Records       *replica.Set
	Registrations *Registrations
	Reports       *replica.Table[nodereport.Report]
	Overrides     *overridetable.Table // they say which nodes are forgotten

	Group   *lifecycle.Group
	Startup *startup.Starter
	Logger  *slog.Logger
	Event   func(kind, subject, format string, args ...any)
}

// Members is this node's view of the cluster: the registered nodes, and the transport that
// reaches them.
type Members struct {
	o         Options
	transport atomic.Pointer[cluster.Cluster] // nil until Bind has succeeded
	directory atomic.Pointer[directory]       // see currentDirectory
	leaving   atomic.Bool                     // MarkLeaving has been called
	handlers  map[string]cluster.Handler      // by method name

	describe   atomic.Pointer[func(*intent.Node)] // nil until Join
	registerMu sync.Mutex
}

// New returns the Members of a node.
func New(o Options) *Members {
	m := &Members{o: o, handlers: map[string]cluster.Handler{}}
	methodKeys.Handle(m, m.handleKeys)
	o.Records.Register(m)
	o.Registrations.Watch(replica.Watcher{Changed: func() {
		if o.Registrations.Outdated(string(m.ID())) { // another node had a newer registration of this node than the one on disk
			o.Group.Go(m.Register)
		}
	}})
	return m
}

// ID returns the ID of this node.
func (m *Members) ID() cluster.NodeID { return m.o.Records.ID() }
