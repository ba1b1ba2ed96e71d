package plans

import (
	"context"
	"errors"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/replica"
)

// Wake has Follow check for a newer plan.
func (pl *Plans) Wake() {
	select {
	case pl.planNews <- struct{}{}:
	default:
	}
}

// leadEvery is how often a node checks whether it has the newest plan, or has
// to write the first.
const leadEvery = time.Second

// Follow keeps the newest plan in service at this node, and writes the first
// one if this node has to.
func (pl *Plans) Follow(ctx context.Context) {
	now := time.Now()
	pl.joined.Store(&now)
	ticker := time.NewTicker(leadEvery)
	defer ticker.Stop()
	for {
		pl.leadOnce(ctx)
		select {
		case <-ctx.Done():
			return
		case <-pl.planNews:
		case <-ticker.C:
		}
	}
}

func (pl *Plans) leadOnce(ctx context.Context) {
	if err := pl.TakeUp(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNotServing) {
		pl.Log.Debug("newest plan not applied", "error", err)
	}
	pl.announceAgain(ctx)
	pl.finishRemovals(ctx)
	if !pl.shouldPropose() {
		return
	}
	if err := pl.propose(ctx); err != nil && ctx.Err() == nil {
		pl.Log.Debug("service document not reloaded", "error", err)
	}
}

// propose writes the first plan, or applies a file that was edited while this
// node was stopped.
func (pl *Plans) propose(ctx context.Context) error {
	pl.syncWith(ctx, pl.members.Others()) // another node may have been promoted meanwhile
	_ = pl.TakeUp(ctx)                    // it reports its own errors
	if pl.path != "" {
		_, err := pl.Reload(ctx)
		return err
	}
	if err := pl.take(ctx); err != nil {
		return err
	}
	defer pl.give()
	l := pl.current.Load()
	if l == nil || pl.committed() {
		return nil
	}
	_, err := pl.commit(ctx, l, proposal{bundle: l.Bundle, source: l.Source, by: "restart"}) // the plan on disk takes the place of a file
	return err
}

// TakeUp puts the newest known plan into service, unless it is already.
func (pl *Plans) TakeUp(ctx context.Context) error {
	if lesser := pl.members.Replicas.Fork.Swap(nil); lesser != nil {
		pl.forkSeen(lesser.Version(), lesser.Writer)
	}
	h, known := pl.members.Replicas.Newest()
	if !known || pl.serves(h.Version()) {
		return nil
	}
	if err := pl.recentFailure(h); err != nil {
		return err
	}
	if err := pl.take(ctx); err != nil {
		return err
	}
	defer pl.give()
	h, _ = pl.members.Replicas.Newest()
	return pl.applyHead(ctx, h)
}

// applyHead puts the plan of a head into service, unless it is already. The caller
// holds the turn to load.
func (pl *Plans) applyHead(ctx context.Context, h replica.Head) error {
	if pl.serves(h.Version()) {
		return nil
	}
	before := pl.current.Load()
	g, err := pl.fetched(ctx, h, before)
	if err == nil {
		err = pl.locksOut(g, h.Writer)
	}
	if err != nil {
		pl.refuse(h, err)
		return err
	}
	pl.Refused.Store(nil)
	_ = pl.members.Store(replica.KindPlan) // first, so that after a crash this node knows who wrote its plan
	pl.record(g, h)
	pl.replace(before, g)
	return nil
}

// retryCompile is how long after a failure to compile a plan here it is tried
// again: secrets or files that it needs may have arrived.
const retryCompile = 15 * time.Second

// recentFailure returns why a plan failed to compile here a moment ago; nil: it was
// not tried.
func (pl *Plans) recentFailure(h replica.Head) error {
	r := pl.Refused.Load()
	if r == nil || !r.wrong || r.version != h.Version() || time.Since(r.at) > retryCompile {
		return nil
	}
	return errors.New(r.why)
}

// serves reports whether a plan, or a newer one, is in service.
func (pl *Plans) serves(v intent.PlanVersion) bool {
	l := pl.current.Load()
	return l != nil && l.Version.Compare(v) >= 0
}

// refusedPlan is a plan that this node cannot serve.
type refusedPlan struct {
	version intent.PlanVersion
	why     string
	wrong   bool // it does not compile; else it could not be fetched
	at      time.Time
}

// refuse keeps the present plan in service and reports why.
func (pl *Plans) refuse(h replica.Head, err error) {
	_, invalid := errors.AsType[configs.Problems](err)
	wrong := invalid || !errors.Is(err, errFetching)
	if !wrong && pl.members.Replicas.NewestAge() < fetchTime { // this node may not know yet which nodes have the plan
		pl.Log.Info("newest plan not fetched yet", "serial", h.Seq, "error", err)
		return
	}
	before := pl.Refused.Swap(&refusedPlan{version: h.Version(), why: Reason(err), wrong: wrong, at: time.Now()})
	if before == nil || before.version != h.Version() || before.why != Reason(err) {
		pl.Log.Error("newest plan not applied, keeping previous", "serial", h.Seq, "error", err)
		pl.Journal.Event("plan_refused", "plan", "plan %d cannot be served here, the last one stays: %s", h.Seq, Reason(err))
	}
}
