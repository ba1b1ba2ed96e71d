package plans

import (
	"errors"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/yamldoc"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/primary"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// Failures records the plans that were held, could not be applied, or forked.
type Failures struct {
	o    *Options
	role *primary.Role

	// Each is nil if it has not occurred.
	held     atomic.Pointer[HeldPlan]
	applyErr atomic.Pointer[applyFailure]
	forked   atomic.Pointer[intent.PlanVersion]
}

// hold records a plan that was held, and reports it unless it is already held for the same
// reasons.
func (fa *Failures) hold(h *HeldPlan) {
	if last := fa.held.Load(); last != nil && last.Version == h.Version && last.reasons() == h.reasons() {
		return
	}
	fa.held.Store(h)
	fa.o.Logger.Error("plan held, keeping previous", "serial", h.Version.Seq, "error", h)
	fa.o.Event(catalogue.PlanHeld, "plan", "plan %d was held, and the active plan is unchanged: %s", h.Version.Seq, h.reasons())
}

// holdFor holds g and returns a *HeldPlan, unless dangers is empty.
func (fa *Failures) holdFor(g *snapshot.Generation, dangers []safety.Violation) error {
	if len(dangers) == 0 {
		return nil
	}
	held := &HeldPlan{At: time.Now(), Version: g.Version, Dangers: dangers}
	fa.hold(held)
	return held
}

// holdsFile reports whether the held plan is this node's service document. l may be nil.
func (fa *Failures) holdsFile(l *snapshot.Live) bool {
	h := fa.held.Load()
	return h != nil && l != nil && h.Error() == l.Rejected
}

func (fa *Failures) clearHeld() { fa.held.Store(nil) }

// refusedFormat is the text of plan_refused.
const refusedFormat = "this node cannot apply plan %d: %s"

// applyFailure describes a committed plan that this node could not apply.
type applyFailure struct {
	version intent.PlanVersion
	reason  string
	invalid bool // true if it does not compile, false if it could not be fetched
	reopens bool // see errReopens
	at      time.Time
}

// recordApplyFailure reports that the plan of h could not be applied. The active plan
// is unaffected.
func (fa *Failures) recordApplyFailure(h planhead.Head, err error) {
	_, invalid := errors.AsType[yamldoc.Problems](err)
	wrong := invalid || !errors.Is(err, errFetching)
	if !wrong && fa.o.Heads.NewestAge() < plansync.FetchTimeout { // this node may not know yet which nodes have the plan
		fa.o.Logger.Info("newest plan not fetched yet", "serial", h.Seq, "error", err)
		return
	}
	before := fa.applyErr.Swap(&applyFailure{
		version: h.Version(), reason: Reason(err), invalid: wrong, reopens: errors.Is(err, errReopens), at: time.Now(),
	})
	if before == nil || before.version != h.Version() || before.reason != Reason(err) {
		fa.o.Logger.Error("newest plan not applied, keeping previous", "serial", h.Seq, "error", err.Error()+fa.noPlanAdvice())
		fa.o.Event(catalogue.PlanRefused, "plan", refusedFormat, h.Seq, Reason(err)+fa.noPlanAdvice())
	}
}

func (fa *Failures) clearApplyFailure() { fa.applyErr.Store(nil) }

// Refused reports whether this node has the newest plan and cannot use it.
func (fa *Failures) Refused() bool {
	f := fa.applyErr.Load()
	return f != nil && f.invalid
}

// KeepsProtection reports whether this node refuses the newest plan only because it would let more clients in.
func (fa *Failures) KeepsProtection() bool {
	f := fa.applyErr.Load()
	return f != nil && f.reopens
}

// compileRetryDelay is how long a node waits before it retries a plan that failed to
// compile. The secrets or files that it needs may have arrived by then.
const compileRetryDelay = 15 * time.Second

// recentFailure returns the error with which the plan of h failed to compile within the
// last compileRetryDelay, or nil.
func (fa *Failures) recentFailure(h planhead.Head) error {
	r := fa.applyErr.Load()
	if r == nil || !r.invalid || r.version != h.Version() || time.Since(r.at) > compileRetryDelay {
		return nil
	}
	return errors.New(r.reason)
}

// expireRefusal ends the compileRetryDelay of a refused plan, and reports whether there is one.
func (fa *Failures) expireRefusal() bool {
	r := fa.applyErr.Load()
	if r == nil || !r.invalid {
		return false
	}
	expired := *r // the plan counts as refused until it compiles
	expired.at = time.Time{}
	fa.applyErr.CompareAndSwap(r, &expired)
	return true
}

// noPlanAdvice returns a sentence to append to a message if this node is a primary that can use none
// of its plans. Without an active plan, it accepts a new one only from a file.
func (fa *Failures) noPlanAdvice() string {
	if fa.o.File != "" || fa.o.Publisher.Load() != nil || !fa.Refused() || fa.role.Primary() != fa.o.Heads.Any.ID() {
		return ""
	}
	return ". This node is the primary and can use none of its saved plans. Promote a node that serves the plan, " +
		"or add service: FILE with a corrected document and planSource: file to this node's file, and restart it"
}

// fork returns the version under which two different plans were committed. It returns
// nil if there is no fork, or once a newer plan is active.
func (fa *Failures) fork() *intent.PlanVersion {
	f, l := fa.forked.Load(), fa.o.Publisher.Load()
	if f != nil && l != nil && (l.Version.Term > f.Term || l.Version.Seq > f.Seq) {
		return nil
	}
	return f
}

// recordFork reports that two different plans were committed under the same version.
func (fa *Failures) recordFork(v intent.PlanVersion, other cluster.NodeID) {
	if before := fa.forked.Swap(&v); before == nil || *before != v {
		fa.o.Logger.Error("conflicting plans have one version", "version", v.String(), "writer", fa.o.Members.NameOf(other))
		fa.o.Event(catalogue.PlanFork, "plan",
			"two different plans were committed as version %s, one of them by node %s. "+
				"All nodes keep the plan with the higher hash", v, fa.o.Members.NameOf(other))
	}
}
