package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/lifecycle"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/primary"
	"meridian/node/state/snapshot"
)

// Follower applies the plans that heads announce.
type Follower struct {
	o         *Options
	history   *planstore.History
	role      *primary.Role
	syncer    *plansync.Syncer
	lock      *loadLock
	file      *serviceFile
	failures  *Failures
	peers     *peerCompiler
	activator *Activator

	wake chan struct{} // signals that there may be a newer plan
}

// Wake makes Plans.Follow check for a newer plan immediately.
func (fo *Follower) Wake() { lifecycle.Signal(fo.wake) }

// ApplyNewest applies the newest known plan, unless it is already active.
func (fo *Follower) ApplyNewest(ctx context.Context) error {
	if lesser := fo.o.Heads.Fork.Swap(nil); lesser != nil {
		fo.failures.recordFork(lesser.Version(), lesser.Writer)
	}
	h, known := fo.o.Heads.Newest()
	if !known || isApplied(fo.o.Publisher.Load(), h.Version()) {
		return nil
	}
	if err := fo.failures.recentFailure(h); err != nil {
		return err
	}
	if err := fo.lock.acquire(ctx); err != nil {
		return err
	}
	defer fo.lock.release()
	h, _ = fo.o.Heads.Newest()
	return fo.applyHead(ctx, h)
}

// applyPushed applies the newest plan while its primary is waiting for that.
func (fo *Follower) applyPushed(ctx context.Context) error {
	if err := fo.ApplyNewest(ctx); err != nil {
		return errors.New(Reason(err))
	}
	fo.o.Publisher.Flush() // the plan may also have arrived by gossip and not have reached the gateway yet
	return fo.activator.checkSaved()
}

// applyHead applies the plan that a head announces, unless it is already active. The
// caller must hold the load lock.
func (fo *Follower) applyHead(ctx context.Context, h planhead.Head) error {
	if isApplied(fo.o.Publisher.Load(), h.Version()) {
		return nil
	}
	before := fo.o.Publisher.Load()
	g, err := fo.compileHead(ctx, h, before)
	if err == nil {
		err = cmp.Or(fo.role.CheckTrusted(g, h.Writer), fo.checkSuperseding(before, g, h))
	}
	if err != nil {
		fo.failures.recordApplyFailure(h, err)
		return err
	}
	fo.failures.clearApplyFailure()
	if fo.failures.held.Load().isHeldBy(catalogue.CheckRefusedPlan) {
		fo.failures.clearHeld()
		fo.file.setProposed(false) // an edited file can be checked now
	}
	_ = fo.o.Heads.Any.Save() // first, so that after a crash this node knows who wrote its plan
	fo.history.Record(before.GenerationOrNil(), g, h)
	fo.activator.activate(before, g)
	fo.file.merger.sources.FollowPlan()
	return nil
}

// isApplied reports whether version v, or a newer one, is active.
func isApplied(l *snapshot.Live, v intent.PlanVersion) bool {
	return l != nil && l.Version.Compare(v) >= 0
}

// errFetching distinguishes a plan that could not be fetched from one that does not
// compile.
var errFetching = errors.New("fetching plan")

// compileHead returns the compiled plan that a head announces. It reuses the result of
// the primary's compile request or the active plan if the hash matches, and fetches the
// plan otherwise.
func (fo *Follower) compileHead(ctx context.Context, h planhead.Head, before *snapshot.Live) (*snapshot.Generation, error) {
	if g := fo.peers.takeCompiled(); g != nil && g.Version.Hash == h.Hash && g.GeoUpToDate() && fo.o.Compiler.UpToDate(g) {
		return g.WithVersion(h.Version(), "cluster"), nil
	}
	if before != nil && before.Version.Hash == h.Hash {
		return before.WithVersion(h.Version(), before.Source), nil
	}
	b, err := fo.syncer.Fetch(ctx, h)
	if err != nil {
		return nil, fmt.Errorf("%w %d: %w", errFetching, h.Seq, err)
	}
	return fo.o.Compiler.Compile(b, "cluster", h.Version(), before.GenerationOrNil())
}

// planHash returns the hash of the active plan, or "" if there is none.
func planHash(l *snapshot.Live) string {
	if l != nil {
		return l.Version.Hash
	}
	return ""
}
