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
var ErrNotServing = errors.New("the node does not serve")

// Hooks are functions of the node's other parts that plans call.
type Hooks struct {
	Serve        func(g *current.Generation, durable bool, rejected string)
	Report       func() replica.Report
	SafeToRemove func(ctx context.Context, l *current.Live, name routing.LocationName) bool
}

// Plans puts service documents into service: at start, when the file changes,
// and on request.
type Plans struct {
	*base.Base
	path     string
	members  *members.Members
	delivery *delivery.Delivery
	current  *current.Publisher
	orders   *overrides.Orders
	Hooks

	Compiler  *current.Compiler
	Refused   atomic.Pointer[refusedPlan]
	Outdated  renewal
	forked    atomic.Pointer[intent.PlanVersion]
	proposed  atomic.Bool   // the file has been read since the start
	planNews  chan struct{} // there may be a newer plan
	shifts    current.Shifts
	joined    atomic.Pointer[time.Time] // time at which the cluster was joined
	removalAt time.Time                 // last check of removals; owned by Follow
	loads     *prometheus.CounterVec

	turn         chan struct{} // one load at a time: whoever has put a value in holds the turn
	closed       chan struct{} // closed at the end: there are no loads after that
	ReadDocument func(path string) (*configs.Bundle, error)
	lastMu       sync.Mutex                         // guards last after the start
	last         intent.PlanVersion                 // greatest version of any plan that this node has had
	saved        intent.PlanVersion                 // version of the plan on disk; zero: none, or a damaged one
	held         atomic.Pointer[HeldPlan]           // the last plan that was not put into service, and why; nil: none
	ignored      atomic.Pointer[string]             // hash of this node's file, if it is not applied
	rejectedAt   atomic.Pointer[time.Time]          // since when the document cannot be used; valid only if the plan in service has a rejection
	tried        atomic.Pointer[current.Generation] // the last plan compiled for a writer
	archived     intent.PlanVersion                 // the plan that was saved in the history last
	known        knownFile

	index         historyIndex
	collected     map[supersededReport]bool // superseded plans copied from other nodes; owned by collectSuperseded
	collectFailed time.Time                 // when a copy last failed; owned by collectSuperseded
	standInSince  atomic.Pointer[time.Time] // see noteStandIn

	first First
}

// Methods that nodes call at each other about plans.
const (
	callCompile = "compile"   // compile a plan
	callPlan    = "plan"      // send a plan, by its hash
	callWrite   = "write"     // change the plan, as its writer
	callDismiss = "dismiss"   // callWrite for a dismissal, which earlier releases must refuse
	callSync    = "plan.sync" // send the newest head and the superseded plans
)

// New makes the plans of a node.
func New(o *overrides.Orders, d *delivery.Delivery, c *current.Publisher, compiler *current.Compiler, h Hooks) (*Plans, error) {
	pl := &Plans{
		Base: d.Base, path: d.Config.Service, members: d.Members, delivery: d, current: c, orders: o, Hooks: h, Compiler: compiler,
		Outdated: renewal{compiler: compiler, current: &c.Current}, planNews: make(chan struct{}, 1),
		turn: make(chan struct{}, 1), closed: make(chan struct{}), ReadDocument: configs.LoadBundle,
		collected: map[supersededReport]bool{},
		loads: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_plan_loads_total", Help: "Service documents read, by outcome.",
		}, []string{"outcome"}),
	}
	d.Handle(callCompile, pl.compileAsked)
	d.Handle(callPlan, pl.handOver)
	d.Handle(callWrite, pl.writeAsked)
	d.Handle(callDismiss, pl.writeAsked)
	d.Handle(callSync, pl.serveSync)
	return pl, d.Registry.Register(pl.loads)
}

// Close makes Reload fail from now on and waits for the load in progress, for
// half of the time that ctx leaves: a read from an unreachable network file
// system may never end.
func (pl *Plans) Close(ctx context.Context) {
	close(pl.closed)
	ctx, cancel := base.Half(ctx)
	defer cancel()
	select {
	case pl.turn <- struct{}{}:
		pl.give()
	case <-ctx.Done():
		pl.Log.Warn("reload interrupted", "error", ctx.Err())
	}
}

func (pl *Plans) over() bool {
	select {
	case <-pl.closed:
		return true
	default:
		return false
	}
}

// take waits for the turn to load.
func (pl *Plans) take(ctx context.Context) error {
	if pl.over() {
		return ErrNotServing
	}
	select {
	case pl.turn <- struct{}{}:
		return nil
	case <-pl.closed:
		return ErrNotServing
	case <-ctx.Done():
		return fmt.Errorf("waiting for a reload under way: %w", ctx.Err())
	}
}

func (pl *Plans) give() { <-pl.turn }
