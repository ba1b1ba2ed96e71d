package plans

import (
	"cmp"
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

// checkAccess refuses a rollback that would restore revoked access, or lock out whoever asks for it.
func checkAccess(active, next *configs.Bundle, o changeRequest) error {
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

// isUndo reports whether applying a document returns to a plan that recently worked. If recent is true,
// a rollback to its version does.
func (ck *checker) isUndo(documentID string) (undo, recent bool) {
	stack, _ := planstore.NewUndoStack(ck.history.Entries())
	_, suspect := ck.history.Suspect(documentID)
	return !suspect && stack.IsUndo(documentID, time.Now()), stack.Find(documentID, time.Now()) >= 0
}

// allowUndo lets p skip the checks that protect traffic if it is an undo. g is the compiled proposal.
func (ck *checker) allowUndo(p *proposal, before, g *snapshot.Generation) (warnings []api.Finding) {
	if !p.whole || before == nil {
		return nil
	}
	id := planstore.DocumentID(g.Bundle)
	isUndo, recent := ck.isUndo(id)
	isUndo = isUndo || recent && p.rollback
	p.reapplied = recent && !isUndo
	if p.isForced() {
		p.forcedID = id
	}
	for _, check := range catalogue.Checks() {
		if isUndo && check.Traffic {
			p.bypass = append(slices.Clip(p.bypass), check.Name)
		}
	}
	if opened := before.Service.APIsOpenedBy(g.Service); len(opened) > 0 && (isUndo || p.rollback) {
		warnings = warning("authentication_removed", "this undo removes authentication from API %s",
			configs.Listed(opened))
		p.reason = cmp.Or(p.reason, warnings[0].Text) // the author of a file gets no response
	}
	if isUndo && !p.rollback {
		warnings = append(warnings, api.Finding{
			Rule: "undo", Severity: "info",
			Text: "the document matches a recent plan, so it is an undo and skips the checks that protect traffic",
		})
	}
	return warnings
}

// isUrgent reports whether p is a valid rollback or undo that would have to wait for another load.
func (sb *submitter) isUrgent(p proposal) bool {
	if p.urgent || !p.whole || len(sb.lock.slot) == 0 {
		return p.urgent
	}
	b, err := p.amend(sb.o.Publisher.Load())
	if err != nil {
		return false
	}
	undo, _ := sb.checks.isUndo(planstore.DocumentID(b))
	return undo || p.rollback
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
	p, wasHeld := ex.proposalFor(ctx, o), ex.submits.failures.held.Load() != nil
	amend := p.amend
	p.urgent, p.amend = true, func(l *snapshot.Live) (*configs.Bundle, error) {
		switch held, interrupted := ex.submits.failures.held.Load(), ex.submits.lock.interrupted.Load(); {
		case ex.submits.lock.stopped.Load() != stopped:
			return nil, errTrialStopped
		case !canUndo: // two operators who react to one alert must not undo two changes
			return nil, api.Errorf(api.Conflict, "there is no change to undo, or the latest one was itself an undo "+
				"or only edited a profile of ExternalDNS; name a version from meridian plan history")
		case held != nil && held.isHeldBy(catalogue.CheckTrial) && time.Since(held.At) < reactionTime:
			return nil, api.Errorf(api.Conflict, "the latest change was held in its trial, so it needs no undo. "+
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
	} else if wasHeld {
		out.Notes = append(out.Notes, "the held change was never active, so this undoes the change before it")
	}
	return out, err
}
