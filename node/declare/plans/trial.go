package plans

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/canary"
	"meridian/node/declare/plans/scope"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// Canary tries plans on live requests. See package canary.
type Canary interface {
	Prepare(ctx context.Context, s canary.Services, running map[cluster.NodeID]bool) canary.Trial
	End(ctx context.Context, committed bool)
	Progress() string
}

// earlierFailures returns the probes or the trial that g has failed. They hold a file until it is edited or
// applied by a command, because it could pass in a quiet hour or during a restart. before may be nil.
func (ck *checker) earlierFailures(before, g *snapshot.Generation, id string) []safety.Violation {
	if before == nil || before.Bundle.Hash == g.Bundle.Hash {
		return nil
	}
	suspect, _ := ck.history.Suspect(id)
	return suspect.Failed
}

// checkProposal runs the checks and the trial for a commit. Its only error is errRetry.
func (ck *checker) checkProposal(ctx context.Context, before *snapshot.Live, g *snapshot.Generation, p proposal,
) (_ *HeldPlan, err error) {
	active := before.GenerationOrNil()
	if dangers := exceptBypassed(ck.earlierFailures(active, g, p.suspectID()), p.bypass); p.by == byFile && len(dangers) > 0 {
		return &HeldPlan{At: time.Now(), Version: g.Version, Dangers: dangers}, nil
	}
	held, running := ck.check(ctx, before, g, p.bypass, false)
	if held.isHeldBy(catalogue.CheckProbes) {
		isOther := func(v safety.Violation) bool { return v.Rule != catalogue.CheckProbes }
		ck.history.SetSuspect(p.suspectID(), p.whole, slices.DeleteFunc(slices.Clone(held.Dangers), isOther))
	}
	if p.rollback { // it has no document to edit
		for i := range held.Dangers {
			held.Dangers[i].Text, _, _ = strings.Cut(held.Dangers[i].Text, allowOpeningAdvice)
		}
	}
	if p.document != nil && len(held.Dangers) > 0 && !held.isHeldBy(catalogue.CheckProtection) {
		held.Dangers[0].Text += ck.rollbackAdvice(g)
	}
	if len(held.Dangers)+len(held.Rejections) > 0 {
		return held, nil
	}
	accepted := slices.IndexFunc(p.bypass, acceptsFailures)
	switch trial := ck.o.Canary.Prepare(ctx, ck.servicesToTry(active, g, p.bypass), running); {
	case trial == nil:
	case accepted >= 0:
		held.Warnings = append(held.Warnings, warning("trial_skipped",
			"the plan was not tried on live requests, because --bypass %s also skips the trial", p.bypass[accepted])...)
	default:
		held.Dangers, err = ck.try(ctx, trial, active, g, p)
	}
	if err == nil && ctx.Err() == nil && len(held.Dangers) == 0 {
		held.Dangers = ck.acceptDNSSEC(ctx, active, g, p.bypass)
	}
	return held, err
}

// rollbackAdvice returns a sentence to append if g is a recent plan, or "".
func (ck *checker) rollbackAdvice(g *snapshot.Generation) string {
	changes := ck.history.Changes()
	for _, e := range slices.Backward(changes) {
		if e.Parent.Hash == g.Bundle.Hash && changes.IsRepair(e.Parent.Seq, time.Now()) {
			return ". The document matches a recent plan. To return to it, run: meridian plan rollback " +
				planhead.ShowVersion(e.Parent).Text + " --reason WHY"
		}
	}
	return ""
}

// acceptsFailures reports whether skipping a check means that live requests are expected to fail.
func acceptsFailures(check string) bool {
	return check == catalogue.CheckLiveTraffic || check == catalogue.CheckDependencies || check == catalogue.CheckProbes
}

func (ck *checker) servicesToTry(before, g *snapshot.Generation, bypass []string) canary.Services {
	if before == nil || slices.Contains(bypass, catalogue.CheckTrial) ||
		len(before.Service.APIs) == 0 || before.Bundle.SameExcept(g.Bundle, "profiles", "records") {
		return nil
	}
	return scope.ChangedRequests(ck.owners.index(before), ck.owners.index(g))
}

// try runs the trial of g, and saves the result for earlierFailures. Its only error is errRetry.
func (ck *checker) try(ctx context.Context, trial canary.Trial, before, g *snapshot.Generation, p proposal,
) (failed []safety.Violation, err error) {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	ck.lock.update(func() { ck.lock.endTrial = end })
	if p.by == byFile { // the file watcher is waiting for this load
		watcher.Go(func() {
			ck.file.awaitEdit(ctx, p.document.bundle)
			end(errRetry)
		})
	}
	ck.history.SetSuspect(p.suspectID(), p.whole, trialFailure("the primary stopped during the trial of the plan"))
	var text string
	if ctx.Err() == nil {
		text = trial(ctx, g)
	}
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errRetry):
		ck.lock.interrupted.Store(&interruption{time.Now(), before.Version})
		err = cause
	case errors.Is(cause, errTrialStopped):
		ck.lock.stopped.Store(&p.by)
		failed = trialFailure(cause.Error())
	case text != "":
		failed = trialFailure(text)
	}
	ck.history.SetSuspect(p.suspectID(), p.whole && failed != nil, failed)
	return failed, err
}

func trialFailure(text string) []safety.Violation {
	const advice = ". To repeat the trial, run meridian plan apply FILE. To skip it, add --bypass trial --reason WHY"
	return []safety.Violation{{Rule: catalogue.CheckTrial, Text: text + advice}}
}
