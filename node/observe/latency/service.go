package latency

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/random"
	"meridian/internal/storage/store"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/members/rpc"
	"meridian/routing/geo/rtt"
)

const (
	// stateFile names the stored table, which is latency.current and latency.previous in the data directory.
	stateFile = "latency"
	// checkInterval is how often a node looks at the reports of the others.
	checkInterval = time.Second
)

// Samples is the source of this node's measurements. Collector implements it.
type Samples interface {
	Take() *rtt.Batch
	Measuring() bool
}

// Estimator turns samples into tables. rtt.Estimator implements it.
type Estimator interface {
	Add(rtt.Conditions, *rtt.Batch)
	Step(rtt.Conditions) *rtt.Table
}

// Disk stores state files. store.Store implements it.
type Disk interface {
	Save(name string, data []byte) error
	Remove(name string) error
}

// Settings are the parts of the plan and of the overrides that control learning.
type Settings struct {
	configs.Learning      // zero while no plan is in service
	Paused           bool // failover is frozen or a drill is running, so no client may move
}

func (s Settings) enabled() bool {
	return s.Mode == configs.LearnObserve || s.Mode == configs.LearnApply
}

// holdsTable reports whether no version may be published. A table moves clients only
// if it is applied.
func (s Settings) holdsTable() bool { return s.Paused && s.Mode == configs.LearnApply }

// Options are the dependencies of a Service. All of them are required.
type Options struct {
	Self    cluster.NodeID
	Cluster Cluster
	Owners  members.Owners
	RPC     rpc.Registry
	Samples Samples
	// NewEstimator returns an estimator that continues from a table, which may be nil.
	NewEstimator func(*rtt.Table) Estimator

	Settings func() Settings
	// Conditions returns the conditions without Measurable, or false if no plan is
	// in service.
	Conditions func(now time.Time) (rtt.Conditions, bool)
	// Apply puts a table, which may be nil, into service. New calls it with the
	// stored table. Calls do not overlap.
	Apply func(*rtt.Table)
	// Announce sends this node's report to the others, with the result of Report.
	Announce func()

	Disk Disk
	// Restore passes a state file to take if it exists, and reports a damaged one.
	Restore func(name, consequence string, take func(store.Generation) error) bool

	Now        func() time.Time // the date and time, which may be wrong
	Event      func(kind, subject, format string, args ...any)
	Logger     *slog.Logger
	Registerer prometheus.Registerer

	Random random.Source // may be nil
}

// Service keeps this node's copy of the learned table, and does the learning while
// this node is the learner. Its methods may be called concurrently.
type Service struct {
	o Options

	current    atomic.Pointer[snapshot] // never nil
	installing sync.Mutex               // held while a table is put into service and saved
	saveFailed bool                     // the last save failed; guarded by installing
	collecting sync.Mutex               // makes taking samples atomic with respect to a reset
	fetching   chan struct{}            // a semaphore that allows one download at a time

	posts   chan post     // to the learner's goroutine
	stopped chan struct{} // closed when Run returns

	learning atomic.Bool // this node is the learner
	lags     atomic.Pointer[map[cluster.NodeID]lag]
}

// New returns a service, and applies the table that was stored before a restart.
func New(o Options) (*Service, error) {
	s := &Service{o: o, fetching: make(chan struct{}, 1), posts: make(chan post), stopped: make(chan struct{})}
	s.current.Store(&snapshot{})
	s.lags.Store(&map[cluster.NodeID]lag{})
	if err := o.Registerer.Register(newGauges(s)); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	o.Restore(stateFile, "the learned latency table is fetched from other nodes or learned again", func(g store.Generation) error {
		stored, err := parseSnapshot(g.Data)
		if err == nil {
			s.current.Store(stored)
			o.Apply(stored.table)
		}
		return err
	})
	callTake.Handle(o.RPC, s.serveTake)
	callPost.Handle(o.RPC, s.servePost)
	callGet.Handle(o.RPC, s.serveGet)
	callPut.Handle(o.RPC, s.servePut)
	return s, nil
}

// Run learns and replicates until ctx ends. It must be called only once.
func (s *Service) Run(ctx context.Context) {
	defer close(s.stopped)
	var follower sync.WaitGroup
	defer follower.Wait()
	follower.Go(func() { s.follow(ctx) })
	newLearner(s).run(ctx)
}

// Table returns the learned table that this node has. It is nil if that is empty.
func (s *Service) Table() *rtt.Table { return s.current.Load().table }

func (s *Service) version() nodereport.TableVersion { return s.current.Load().Version }

// Report returns what this node tells the others in its report.
func (s *Service) Report() nodereport.Latency {
	return nodereport.Latency{Table: s.version(), Measuring: s.o.Samples.Measuring()}
}

// Conditions returns the present conditions of the service, or false if no plan is
// in service.
func (s *Service) Conditions() (rtt.Conditions, bool) { return s.conditions(s.o.Now(), s.nodes()) }

func (s *Service) conditions(now time.Time, nodes nodeList) (rtt.Conditions, bool) {
	c, ok := s.o.Conditions(now)
	if !ok {
		return c, false
	}
	measuring := nodes.measuring()
	c.Locations = slices.Clone(c.Locations)
	for i, l := range c.Locations {
		c.Locations[i].Measurable = measuring[l.Name]
	}
	return c, true
}
