package plans

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/plandiff"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
	"meridian/node/state/snapshot"
)

// checkAccess refuses a change by which a caller could get access that outlives its credential. It also
// refuses a rollback that would restore revoked access, or lock out whoever asks for it.
func checkAccess(active, next *configs.Bundle, o changeRequest) error {
	if o.Terms.Expiring && plandiff.GrantsAccess(active, next) {
		return api.Errorf(api.NotPermitted, "the credential of %s expires, so it can only remove rules and providers "+
			"from the access section, and only if nobody gains a role (%s). To make this change, %s",
			o.Terms.By, strings.Join(plandiff.AccessChanges(active, next), "; "), api.UsePermanentCredential)
	}
	if o.To == "" || slices.Contains(o.Terms.Bypass, catalogue.CheckAccess) {
		return nil
	}
	if changes := plandiff.AccessChanges(active, next); len(changes) > 0 {
		return api.Errorf(api.Conflict, "plan %s would change who can use the admin API (%s). "+
			"Apply its document with the present access section, or roll back with --bypass %s and a reason",
			o.To, strings.Join(changes, "; "), catalogue.CheckAccess)
	}
	return nil
}

// allowUndo lets a rollback to a recent plan skip the checks that protect traffic. g is the compiled proposal.
func (ck *checker) allowUndo(p *proposal, g *snapshot.Generation) {
	stack, _ := planstore.NewUndoStack(ck.history.Entries())
	at := stack.Find(planstore.DocumentID(g.Bundle), time.Now())
	recent := p.whole && at >= 0
	if p.matches = ""; recent && !p.rollback {
		p.matches = planhead.ShowVersion(stack[at].Version()).Text
	}
	for _, check := range catalogue.Checks() {
		if recent && p.rollback && check.Traffic {
			p.bypass = append(slices.Clip(p.bypass), check.Name)
		}
	}
}

// isUrgent reports whether p is a valid rollback that would have to wait for another load.
func (sb *submitter) isUrgent(p proposal) bool {
	if p.urgent || !p.rollback || p.by == restoredBy || len(sb.lock.slot) == 0 {
		return p.urgent
	}
	_, err := p.amend(sb.o.Publisher.Load())
	return err == nil
}

// reactionTime is how long a rollback may still be meant for the errors that a trial has caused.
const reactionTime = 15 * time.Minute

// undoLatest stops the change that is in its trial, or else undoes the one that led to the plan l.
func (ex *executor) undoLatest(ctx context.Context, l *snapshot.Live, o changeRequest) (api.Change, error) {
	stopped := ex.submits.lock.stopped.Load()
	stack, canUndo := planstore.NewUndoStack(ex.file.history.Entries())
	if canUndo {
		o.To = planhead.ShowVersion(stack[len(stack)-2].Version()).Text
		o.IfMatch = planhead.ShowVersion(l.Version).Text // a change may be in progress
	}
	p := ex.proposalFor(ctx, o)
	amend := p.amend
	p.urgent, p.amend = true, func(l *snapshot.Live) (*configs.Bundle, error) {
		switch held, interrupted := ex.submits.failures.held.Load(), ex.submits.lock.interrupted.Load(); {
		case ex.submits.lock.stopped.Load() != stopped:
			return nil, errTrialStopped
		case !canUndo: // two operators who react to one alert must not undo two changes
			return nil, api.Errorf(api.Conflict, "there is no change to undo, or the latest one was itself an undo "+
				"or only edited a profile of ExternalDNS; name a version from meridian plan history")
		case held != nil && held.Version.Seq > l.Version.Seq:
			return nil, api.Errorf(api.Conflict, "the latest change was held, so it needs no undo. "+
				"To undo the change before it, run: meridian plan rollback %s", o.To)
		case interrupted != nil && interrupted.active == l.Version && time.Since(interrupted.at) < reactionTime:
			return nil, api.Errorf(api.Conflict, "the trial of the latest change was interrupted, so it needs no undo "+
				"unless it starts again. To undo the change before it, run: meridian plan rollback %s", o.To)
		}
		return amend(l)
	}
	out, err := ex.submits.submit(ctx, p, o.Terms)
	if errors.Is(err, errTrialStopped) {
		out.Findings, err = warning("trial_stopped", "the latest change was stopped in its trial, and the active plan "+
			"is unchanged. To undo an earlier change, name a version from meridian plan history"), nil
		out.Noop = true
	}
	return out, err
}
