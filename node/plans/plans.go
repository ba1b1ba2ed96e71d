package plans

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/current"
	"meridian/node/current/safety"
	"meridian/node/members/rpc"
	"meridian/node/plans/planhead"
	"meridian/node/replica"
	"meridian/node/support/lifecycle"
	"meridian/node/support/statefile"
)

// ErrNotServing is returned for a reload before Start or after Shutdown.
var ErrNotServing = errors.New("the node is not running")

// Plans applies service documents at start-up, when the file changes, and on request.
type Plans struct {
	opts     Options
	path     string // of the service document; may be empty
	compiler *current.Compiler
	heads    *planhead.Table
	state    *statefile.Dir
	group    *lifecycle.Group
	log      *slog.Logger
	event    func(kind, subject, format string, args ...any)
	current  Publisher
	members  Members
	trials   *trialLog
	loads    *prometheus.CounterVec

	loadLock chan struct{} // semaphore that allows one load at a time
	closed   chan struct{} // closed by Close, after which no load starts
	wake     chan struct{} // signals that there may be a newer plan

	// These are guarded by the load lock.
	initial  Initial
	saved    intent.PlanVersion // version of the plan on disk; zero if there is none or it is damaged
	archived intent.PlanVersion // the plan most recently saved in the history
	known    knownFile
	fellBack bool // the node started with an older plan than its last one, and has saved no other since

	fileUnread bool // Open has left the service document of a standalone node to Start

	lastMu sync.Mutex         // guards last after start-up
	last   intent.PlanVersion // highest version of any plan that this node has had

	index       historyIndex
	shifts      safety.Shifts
	lastRead    atomic.Pointer[configs.Bundle]     // this node's service document
	precompiled atomic.Pointer[current.Generation] // the last plan compiled at the primary's request
	indexed     atomic.Pointer[indexedPlan]

	// Conditions that status reports. Each is nil if it has not occurred.
	held           atomic.Pointer[HeldPlan]
	lost           atomic.Pointer[lostNodes]
	applyErr       atomic.Pointer[applyFailure]
	recompileErr   atomic.Pointer[recompileFailure]
	gatewayChanges atomic.Int64 // calls of FollowGateways that are not handled yet
	forked         atomic.Pointer[intent.PlanVersion]
	ignored        atomic.Pointer[string]    // hash of this node's service document
	rejectedAt     atomic.Pointer[time.Time] // valid only while Live.Rejected is set

	// State of Follow.
	proposed     atomic.Bool               // set once the file has been read after start-up
	joined       atomic.Pointer[time.Time] // when this node joined the cluster
	standInSince atomic.Pointer[time.Time] // see noteStandIn
	resumeTried  time.Time                 // last attempt of resumeAsPrimary
	lastPlan     *current.Generation       // as of the last call of clearRemoved
	removalAt    time.Time                 // last check of pending removals

	retriedAt time.Time // last attempt of retryHeld

	// State of collectSuperseded.
	collected     map[supersededReport]bool // superseded plans copied from other nodes
	collectFailed time.Time                 // when a copy last failed
	collectDelay  time.Duration             // how long to wait after that failure
}

// RPC methods for plans.
const (
	callCompile rpc.Method[[]byte, compileResponse]       = "compile"   // compile a plan
	callPing    rpc.Method[rpc.None, rpc.None]            = "plan.ping" // any response, even an error, shows that a node is running
	callPlan    rpc.Method[[]byte, []byte]                = "plan"      // fetch a plan by its hash
	callWrite   rpc.Method[changeRequest, changeResponse] = "write"     // have the primary change the plan
	callDismiss rpc.Method[changeRequest, changeResponse] = "dismiss"   // separate from callWrite, so that earlier releases reject it
	callLimited rpc.Method[changeRequest, changeResponse] = "limited"   // callWrite with Terms.Profiles, which earlier releases would ignore
	callEdit    rpc.Method[changeRequest, changeResponse] = "edit"      // callWrite with Resources, which earlier releases must reject
	callSync    rpc.Method[rpc.None, syncResponse]        = "plan.sync" // fetch the newest head and the list of superseded plans
)

// New returns the Plans of a node and registers its RPC handlers. Call Open to load
// the first plan.
func New(o Options) (*Plans, error) {
	if o.ReadDocument == nil {
		o.ReadDocument = configs.LoadBundle
	}
	pl := &Plans{
		opts: o, path: o.File, compiler: o.Compiler, heads: o.Heads, state: o.State, group: o.Group, log: o.Logger, event: o.Event,
		current: o.Publisher, members: o.Members, trials: openTrialLog(o.State.Disk(), o.Logger),
		loadLock: make(chan struct{}, 1), closed: make(chan struct{}), wake: make(chan struct{}, 1),
		collected: map[supersededReport]bool{},
		loads: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_plan_loads_total", Help: "Number of times the service document was loaded, by outcome.",
		}, []string{"outcome"}),
	}
	o.Compiler.Guard = pl.tryCompile
	o.Heads.Watch(replica.Watcher{Changed: pl.Wake, Applied: pl.applyPushed})
	callCompile.Handle(o.RPC, pl.handleCompile)
	callPing.Handle(o.RPC, func(context.Context, cluster.NodeID, rpc.None) (rpc.None, error) { return rpc.None{}, nil })
	callPlan.Handle(o.RPC, pl.handleFetch)
	callWrite.Handle(o.RPC, pl.handleChange)
	callDismiss.Handle(o.RPC, pl.handleChange)
	callLimited.Handle(o.RPC, pl.handleChange)
	callEdit.Handle(o.RPC, pl.handleChange)
	callSync.Handle(o.RPC, pl.handleSync)
	if err := o.Registerer.Register(pl.loads); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return pl, nil
}

// Close rejects further loads and waits for the one in progress. It uses at most half
// of the time left in ctx, because a read from an unreachable network file system may
// never return.
func (pl *Plans) Close(ctx context.Context) {
	close(pl.closed)
	ctx, cancel := lifecycle.HalfDeadline(ctx)
	defer cancel()
	select {
	case pl.loadLock <- struct{}{}:
		pl.trials.allowRetry() // the node may get more memory before it starts again
		pl.unlock()
	case <-ctx.Done():
		pl.log.Warn("reload interrupted", "error", ctx.Err())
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
