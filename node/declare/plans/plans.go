package plans

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
	"meridian/node/base/replica"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/primary"
	"meridian/node/declare/plans/sources"
)

// Plans connects the components that handle plans, and runs their background tasks.
type Plans struct {
	LastGood   *planstore.LastGood
	Role       *primary.Role
	Syncer     *plansync.Syncer
	Ownership  *Ownership
	Failures   *Failures
	Activator  *Activator
	Follower   *Follower
	Bootstrap  *Bootstrap
	Loader     *Loader
	Recompiler *Recompiler
	Editor     *Editor
	Archive    *Archive
	Status     *Status

	o         *Options
	lock      *loadLock
	file      *serviceFile
	commits   *committer
	removals  *remover
	successor *resumer
	restorer  *restorer
}

// New returns the Plans of a node and registers its RPC handlers. Call Bootstrap.Open to load
// the first plan.
func New(options Options) (*Plans, error) {
	o := &options
	if o.ReadDocument == nil {
		o.ReadDocument = configs.LoadBundle
	}
	loads := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meridian_plan_loads_total", Help: "Number of times the service document was loaded, by outcome.",
	}, []string{"outcome"})
	pl := assemble(o, loads)
	o.Heads.Any.Watch(replica.Watcher{Changed: pl.Follower.Wake, Applied: pl.Follower.applyPushed})
	if err := o.Registerer.Register(loads); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return pl, nil
}

// assemble creates the components and registers their RPC handlers. Each uses only those before it.
func assemble(o *Options, loads *prometheus.CounterVec) *Plans {
	pl, live := &Plans{o: o}, o.Publisher.Load
	storage := planstore.Options{
		Clustered: o.Clustered, State: o.State, Heads: o.Heads, Compiler: o.Compiler, NameOf: o.Members.NameOf,
		Logger: o.Logger, Event: o.Event,
	}
	history := planstore.NewHistory(storage)
	pl.LastGood = planstore.NewLastGood(storage, history)
	pl.Role = primary.New(primary.Options{
		Node: o.Node, Clustered: o.Clustered, Pinned: o.Pinned, Existing: o.Existing,
		Heads: o.Heads, Members: o.Members, Live: live, Highest: pl.LastGood.Highest,
	})
	pl.Syncer = plansync.New(plansync.Options{
		Node: o.Node, Heads: o.Heads, History: history, Members: o.Members, RPC: o.RPC, Live: live, Group: o.Group,
	})

	pl.lock = &loadLock{slot: make(chan struct{}, 1), handover: make(chan struct{}), closed: make(chan struct{})}
	pl.Ownership = &Ownership{o: o}
	pl.Failures = &Failures{o: o, role: pl.Role}
	merger := &merger{
		o: o, history: history, syncer: pl.Syncer, owners: pl.Ownership,
		sources: sources.New(sources.Options{
			State: o.State, Group: o.Group, Calls: o.RPC, Send: o.RPC.CallAlive, Primary: pl.otherPrimary,
		}),
	}
	pl.file = &serviceFile{o: o, history: history, role: pl.Role, merger: merger}
	peers := &peerCompiler{o: o, role: pl.Role}
	checks := &checker{
		o: o, history: history, role: pl.Role, lock: pl.lock, file: pl.file,
		failures: pl.Failures, peers: peers, owners: pl.Ownership,
	}

	pl.Activator = &Activator{
		o: o, history: history, lastGood: pl.LastGood, lock: pl.lock,
		file: pl.file, owners: pl.Ownership, loads: loads,
	}
	pl.commits = &committer{
		o: o, history: history, role: pl.Role, lock: pl.lock, file: pl.file,
		merger: merger, failures: pl.Failures, peers: peers, checks: checks, activator: pl.Activator,
	}
	pl.Follower = &Follower{
		o: o, history: history, role: pl.Role, syncer: pl.Syncer, lock: pl.lock,
		file: pl.file, failures: pl.Failures, peers: peers, activator: pl.Activator, wake: make(chan struct{}, 1),
	}
	pl.Bootstrap = &Bootstrap{
		o: o, history: history, lastGood: pl.LastGood, role: pl.Role,
		file: pl.file, checks: checks, activator: pl.Activator, loads: loads,
	}
	pl.Loader = &Loader{
		o: o, lastGood: pl.LastGood, role: pl.Role, lock: pl.lock, file: pl.file,
		failures: pl.Failures, peers: peers, activator: pl.Activator, commits: pl.commits, loads: loads,
	}
	pl.Recompiler = &Recompiler{o: o, lock: pl.lock, failures: pl.Failures, follower: pl.Follower, loader: pl.Loader}

	submits := &submitter{
		o: o, role: pl.Role, syncer: pl.Syncer, lock: pl.lock, file: pl.file,
		merger: merger, failures: pl.Failures, checks: checks, commits: pl.commits, follower: pl.Follower,
	}
	pl.removals = &remover{o: o, role: pl.Role, submits: submits}
	pl.successor = &resumer{o: o, syncer: pl.Syncer, submits: submits}
	changes := &executor{
		o: o, role: pl.Role, syncer: pl.Syncer, file: pl.file, merger: merger,
		failures: pl.Failures, submits: submits, removals: pl.removals,
	}
	pl.Editor = &Editor{o: o, role: pl.Role, syncer: pl.Syncer, changes: changes}
	pl.Archive = &Archive{o: o, history: history, syncer: pl.Syncer, sources: merger.sources, owners: pl.Ownership}
	pl.Status = &Status{
		o: o, history: history, role: pl.Role, file: pl.file,
		failures: pl.Failures, checks: checks, loader: pl.Loader, merger: merger,
	}
	pl.restorer = &restorer{o: o, history: history, changes: changes, status: pl.Status}

	callCompile.Handle(o.RPC, peers.handleCompile)
	callPing.Handle(o.RPC, func(context.Context, cluster.NodeID, rpc.None) (rpc.None, error) { return rpc.None{}, nil })
	callWrite.Handle(o.RPC, changes.handleChange)
	// Release 0.6.0 calls callWrite by these names too.
	for _, alias := range []rpc.Method[changeRequest, changeResponse]{"dismiss", "limited", "edit"} {
		alias.Handle(o.RPC, changes.handleChange)
	}
	return pl
}

// otherPrimary implements sources.Options.Primary.
func (pl *Plans) otherPrimary() (id cluster.NodeID, seq uint64) {
	id, l := pl.Role.Primary(), pl.o.Publisher.Load()
	if l == nil || id == pl.o.Heads.Any.ID() || pl.o.Members.Gossip()[id].State != cluster.Alive {
		return "", 0
	}
	return id, l.Version.Seq
}

// Start watches the service document and its files and reloads them when they change.
// It also starts the tasks that retry failed saves and copy or restore superseded plans.
func (pl *Plans) Start() {
	reload := func() { _, _ = pl.Loader.Reload(pl.o.Group.Context()) }
	w := pl.o.WatchFiles(pl.file.files, reload)
	pl.o.Group.OnStop("file watcher", func(ctx context.Context) error {
		some, done := lifecycle.HalfDeadline(ctx)
		defer done()
		return w.Close(some)
	})
	pl.file.merger.sources.Start()
	if pl.Bootstrap.fileUnread {
		_, _ = pl.Loader.Reload(pl.o.Group.Context()) // Reload reports the error itself
	}
	pl.o.Group.Every("plan on disk", saveRetryInterval, pl.Activator.RetrySaves)
	pl.o.Group.Every("held plan", time.Second, pl.Loader.retryHeld)
	pl.o.Group.Every("plan held by lost nodes", time.Second, pl.Loader.retryAfterLoss)
	pl.o.Group.Every("superseded plans", plansync.CollectInterval, func() {
		pl.Syncer.CollectSuperseded()
		pl.restorer.restoreProtection(pl.o.Group.Context())
	})
}

// followInterval is how often a node checks whether it has the newest plan, or has to
// commit the first one.
const followInterval = time.Second

// Follow applies newer plans as their heads arrive, until ctx ends. On the primary, it
// also commits the first plan and completes location removals.
func (pl *Plans) Follow(ctx context.Context) {
	now := time.Now()
	pl.Role.NoteJoined(now)
	pl.successor.postpone(now)
	ticker := time.NewTicker(followInterval)
	defer ticker.Stop()
	for {
		pl.followOnce(ctx)
		select {
		case <-ctx.Done():
			return
		case <-pl.Follower.wake:
		case <-ticker.C:
		}
	}
}

func (pl *Plans) followOnce(ctx context.Context) {
	if err := pl.Follower.ApplyNewest(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNotServing) {
		pl.o.Logger.Debug("newest plan not applied", "error", err)
	}
	pl.commits.restoreHead(ctx)
	pl.successor.resumeAsPrimary(ctx)
	pl.removals.finishRemovals(ctx)
	pl.removals.clearRemoved(ctx)
	if !pl.file.shouldPropose() {
		return
	}
	if err := pl.propose(ctx); err != nil && ctx.Err() == nil {
		pl.o.Logger.Debug("service document not reloaded", "error", err)
	}
}

// propose commits the cluster's first plan, or applies a file that was edited while
// this node was stopped.
func (pl *Plans) propose(ctx context.Context) error {
	pl.Syncer.SyncWith(ctx, pl.o.Members.Others()) // another node may have been promoted meanwhile
	_ = pl.Follower.ApplyNewest(ctx)               // it reports its own errors
	if pl.o.File != "" {
		_, err := pl.Loader.Reload(ctx)
		return err
	}
	if err := pl.lock.acquire(ctx); err != nil {
		return err
	}
	defer pl.lock.release()
	l := pl.o.Publisher.Load()
	if l == nil || pl.o.Heads.Known() {
		return nil
	}
	// Without a service document, the saved plan is used.
	_, err := pl.commits.commit(ctx, l, proposal{bundle: l.Bundle, source: l.Source, by: "restart"})
	return err
}

// Close rejects further loads and waits for the one in progress. It uses at most half
// of the time left in ctx, because a read from an unreachable network file system may
// never return.
func (pl *Plans) Close(ctx context.Context) {
	ctx, cancel := lifecycle.HalfDeadline(ctx)
	defer cancel()
	if err := pl.lock.closeAndAcquire(ctx); err != nil {
		pl.o.Logger.Warn("reload interrupted", "error", err)
		return
	}
	pl.o.Crashes.AllowRetry() // the node may get more memory before it starts again
	pl.lock.release()
}
