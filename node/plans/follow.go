package plans

import (
	"context"
	"errors"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/plans/planhead"
	"meridian/node/replica"
)

// Wake makes Follow check for a newer plan immediately.
func (pl *Plans) Wake() {
	select {
	case pl.wake <- struct{}{}:
	default:
	}
}

// followInterval is how often a node checks whether it has the newest plan, or has to
// commit the first one.
const followInterval = time.Second

// Follow applies newer plans as their heads arrive, until ctx ends. On the primary, it
// also commits the first plan and completes location removals.
func (pl *Plans) Follow(ctx context.Context) {
	now := time.Now()
	pl.joined.Store(&now)
	pl.resumeTried = now
	ticker := time.NewTicker(followInterval)
	defer ticker.Stop()
	for {
		pl.followOnce(ctx)
		select {
		case <-ctx.Done():
			return
		case <-pl.wake:
		case <-ticker.C:
		}
	}
}

func (pl *Plans) followOnce(ctx context.Context) {
	if err := pl.ApplyNewest(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNotServing) {
		pl.log.Debug("newest plan not applied", "error", err)
	}
	pl.restoreHead(ctx)
	pl.resumeAsPrimary(ctx)
	pl.finishRemovals(ctx)
	pl.clearRemoved(ctx)
	if !pl.shouldPropose() {
		return
	}
	if err := pl.propose(ctx); err != nil && ctx.Err() == nil {
		pl.log.Debug("service document not reloaded", "error", err)
	}
}

// propose commits the cluster's first plan, or applies a file that was edited while
// this node was stopped.
func (pl *Plans) propose(ctx context.Context) error {
	pl.syncWith(ctx, pl.members.Others()) // another node may have been promoted meanwhile
	_ = pl.ApplyNewest(ctx)               // it reports its own errors
	if pl.path != "" {
		_, err := pl.Reload(ctx)
		return err
	}
	if err := pl.lock(ctx); err != nil {
		return err
	}
	defer pl.unlock()
	l := pl.current.Load()
	if l == nil || pl.hasHead() {
		return nil
	}
	_, err := pl.commit(ctx, l, proposal{bundle: l.Bundle, source: l.Source, by: "restart"}) // without a service document, the saved plan is used
	return err
}

// ApplyNewest applies the newest known plan, unless it is already active.
func (pl *Plans) ApplyNewest(ctx context.Context) error {
	if lesser := pl.heads.Fork.Swap(nil); lesser != nil {
		pl.recordFork(lesser.Version(), lesser.Writer)
	}
	h, known := pl.heads.Newest()
	if !known || pl.isApplied(h.Version()) {
		return nil
	}
	if err := pl.recentFailure(h); err != nil {
		return err
	}
	if err := pl.lock(ctx); err != nil {
		return err
	}
	defer pl.unlock()
	h, _ = pl.heads.Newest()
	return pl.applyHead(ctx, h)
}

// applyPushed applies the newest plan while its primary is waiting for that.
func (pl *Plans) applyPushed(ctx context.Context) error {
	if err := pl.ApplyNewest(ctx); err != nil {
		return errors.New(Reason(err))
	}
	pl.current.Flush() // the plan may also have arrived by gossip and not have reached the gateway yet
	return pl.checkSaved()
}

// checkSaved returns replica.ErrNotSaved unless the active plan is on disk.
func (pl *Plans) checkSaved() error {
	if l := pl.current.Load(); l == nil || !l.Durable {
		return replica.ErrNotSaved
	}
	return nil
}

// applyHead applies the plan that a head announces, unless it is already active. The
// caller must hold the load lock.
func (pl *Plans) applyHead(ctx context.Context, h planhead.Head) error {
	if pl.isApplied(h.Version()) {
		return nil
	}
	before := pl.current.Load()
	g, err := pl.compileHead(ctx, h, before)
	if err == nil {
		err = pl.checkPrimaryTrusted(g, h.Writer)
	}
	if err != nil {
		pl.recordApplyFailure(h, err)
		return err
	}
	pl.applyErr.Store(nil)
	if pl.held.Load().isHeldBy(catalogue.CheckRefusedPlan) {
		pl.held.Store(nil)
		pl.proposed.Store(false) // an edited file can be checked now
	}
	_ = pl.heads.Save() // first, so that after a crash this node knows who wrote its plan
	pl.record(g, h)
	pl.activate(before, g)
	return nil
}

// compileRetryDelay is how long a node waits before it retries a plan that failed to
// compile. The secrets or files that it needs may have arrived by then.
const compileRetryDelay = 15 * time.Second

// recentFailure returns the error with which the plan of h failed to compile within the
// last compileRetryDelay, or nil.
func (pl *Plans) recentFailure(h planhead.Head) error {
	r := pl.applyErr.Load()
	if r == nil || !r.invalid || r.version != h.Version() || time.Since(r.at) > compileRetryDelay {
		return nil
	}
	return errors.New(r.reason)
}

// isApplied reports whether version v, or a newer one, is active.
func (pl *Plans) isApplied(v intent.PlanVersion) bool {
	l := pl.current.Load()
	return l != nil && l.Version.Compare(v) >= 0
}

// Refused reports whether this node has the newest plan and cannot use it.
func (pl *Plans) Refused() bool {
	f := pl.applyErr.Load()
	return f != nil && f.invalid
}

// refusedFormat is the text of plan_refused.
const refusedFormat = "this node cannot apply plan %d: %s"

// applyFailure describes a committed plan that this node could not apply.
type applyFailure struct {
	version intent.PlanVersion
	reason  string
	invalid bool // true if it does not compile, false if it could not be fetched
	at      time.Time
}

// recordApplyFailure reports that the plan of h could not be applied. The active plan
// is unaffected.
func (pl *Plans) recordApplyFailure(h planhead.Head, err error) {
	_, invalid := errors.AsType[configs.Problems](err)
	wrong := invalid || !errors.Is(err, errFetching)
	if !wrong && pl.heads.NewestAge() < fetchTimeout { // this node may not know yet which nodes have the plan
		pl.log.Info("newest plan not fetched yet", "serial", h.Seq, "error", err)
		return
	}
	before := pl.applyErr.Swap(&applyFailure{version: h.Version(), reason: Reason(err), invalid: wrong, at: time.Now()})
	if before == nil || before.version != h.Version() || before.reason != Reason(err) {
		pl.log.Error("newest plan not applied, keeping previous", "serial", h.Seq, "error", err.Error()+pl.noPlanAdvice())
		pl.event(catalogue.PlanRefused, "plan", refusedFormat, h.Seq, Reason(err)+pl.noPlanAdvice())
	}
}
