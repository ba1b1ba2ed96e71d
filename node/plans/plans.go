package plans

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/overrides"
	"meridian/node/replica"
	"meridian/routing"
)

// ErrNotServing is returned for a reload before Start or after Shutdown.
var ErrNotServing = errors.New("the node is not running")

// Hooks are functions of the node's other parts that plans call.
type Hooks struct {
	Serve        func(g *current.Generation, durable bool, rejected string)
	Report       func() replica.Report
	SafeToRemove func(ctx context.Context, l *current.Live, name routing.LocationName) bool
}

// Plans applies service documents at start-up, when the file changes, and on request.
type Plans struct {
	*base.Base
	path     string
	members  *members.Members
	delivery *delivery.Delivery
	current  *current.Publisher
	orders   *overrides.Overrides
	Hooks

	Compiler  *current.Compiler
	Refused   atomic.Pointer[applyFailure]
	Outdated  recompileState
	forked    atomic.Pointer[intent.PlanVersion]
	proposed  atomic.Bool   // set once the file has been read after start-up
	wake      chan struct{} // signals that there may be a newer plan
	shifts    current.Shifts
	joined    atomic.Pointer[time.Time] // time at which the cluster was joined
	removalAt time.Time                 // last check of removals; owned by Follow
	loads     *prometheus.CounterVec

	loadLock     chan struct{} // semaphore that allows one load at a time
	closed       chan struct{} // closed by Close, after which no load starts
	ReadDocument func(path string) (*configs.Bundle, error)
	lastMu       sync.Mutex                         // guards last after start-up
	last         intent.PlanVersion                 // highest version of any plan that this node has had
	saved        intent.PlanVersion                 // version of the plan on disk; zero if there is none or it is damaged
	held         atomic.Pointer[HeldPlan]           // the most recently held plan; nil if none is held
	ignored      atomic.Pointer[string]             // hash of this node's service document, if it is ignored
	rejectedAt   atomic.Pointer[time.Time]          // time of the first rejection; valid only while Live.Rejected is set
	precompiled  atomic.Pointer[current.Generation] // the last plan compiled at the primary's request
	archived     intent.PlanVersion                 // the plan most recently saved in the history
	known        knownFile

	index         historyIndex
	collected     map[supersededReport]bool // superseded plans copied from other nodes; owned by collectSuperseded
	collectFailed time.Time                 // when a copy last failed; owned by collectSuperseded
	standInSince  atomic.Pointer[time.Time] // see noteStandIn

	initial Initial
}

// RPC methods for plans.
const (
	callCompile = "compile"   // compile a plan
	callPlan    = "plan"      // fetch a plan by its hash
	callWrite   = "write"     // have the primary change the plan
	callDismiss = "dismiss"   // like callWrite, for a dismissal; a separate method so that earlier releases reject it
	callSync    = "plan.sync" // fetch the newest head and the list of superseded plans
)

// New makes the plans of a node.
func New(o *overrides.Overrides, d *delivery.Delivery, c *current.Publisher, compiler *current.Compiler, h Hooks) (*Plans, error) {
	pl := &Plans{
		Base: d.Base, path: d.Config.Service, members: d.Members, delivery: d, current: c, orders: o, Hooks: h, Compiler: compiler,
		Outdated: recompileState{compiler: compiler, current: &c.Current}, wake: make(chan struct{}, 1),
		loadLock: make(chan struct{}, 1), closed: make(chan struct{}), ReadDocument: configs.LoadBundle,
		collected: map[supersededReport]bool{},
		loads: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_plan_loads_total", Help: "Number of times the service document was loaded, by outcome.",
		}, []string{"outcome"}),
	}
	d.Handle(callCompile, pl.handleCompile)
	d.Handle(callPlan, pl.handleFetch)
	d.Handle(callWrite, pl.handleChange)
	d.Handle(callDismiss, pl.handleChange)
	d.Handle(callSync, pl.handleSync)
	return pl, d.Registry.Register(pl.loads)
}

// Close rejects further loads and waits for the one in progress. It uses at most half
// of the time left in ctx, because a read from an unreachable network file system may
// never return.
func (pl *Plans) Close(ctx context.Context) {
	close(pl.closed)
	ctx, cancel := base.Half(ctx)
	defer cancel()
	select {
	case pl.loadLock <- struct{}{}:
		pl.unlock()
	case <-ctx.Done():
		pl.Log.Warn("reload interrupted", "error", ctx.Err())
	}
}

func (pl *Plans) isClosed() bool {
	select {
	case <-pl.closed:
		return true
	default:
		return false
	}
}

// lock acquires the load lock. It fails if ctx ends or the node stops first.
func (pl *Plans) lock(ctx context.Context) error {
	if pl.isClosed() {
		return ErrNotServing
	}
	select {
	case pl.loadLock <- struct{}{}:
		return nil
	case <-pl.closed:
		return ErrNotServing
	case <-ctx.Done():
		return fmt.Errorf("waiting for another plan change to finish: %w", ctx.Err())
	}
}

func (pl *Plans) unlock() { <-pl.loadLock }
