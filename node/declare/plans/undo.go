package plans

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/planstore"
	"meridian/node/state/snapshot"
)

// undo returns the plan without one change, and completes the proposal.
func (mg *merger) undo(ctx context.Context, l *snapshot.Live, id string, p *proposal) (*configs.Bundle, error) {
	changes := mg.history.Changes()
	at := slices.IndexFunc(changes, func(e planstore.Entry) bool {
		return planhead.IsNamed(e.Version(), strings.TrimPrefix(id, changePrefix))
	})
	if at < 0 {
		return nil, api.Errorf(api.NotFound, "%q is not a change that led to the active plan; "+
			"run meridian plan history to list them", id)
	}
	e := changes[at]
	after, err := mg.syncer.Document(ctx, e)
	if err != nil {
		return nil, err
	}
	before, err := mg.syncer.Bundle(ctx, e.Parent)
	if err != nil {
		return nil, api.Errorf(api.Unavailable, "the plan from before %s is not available on any reachable node: %v", id, err)
	}
	r := merge.Merge(merge.Input{Bases: []*merge.Document{merge.DocumentOf(after.Bundle)}, Document: before, Active: l.Bundle})
	for _, c := range slices.Concat(r.Changes, r.Conflicts()) {
		if len(p.profiles) > 0 && !mg.owners.mayChange(l, p.profiles, c.Object) {
			return nil, notPermitted(p.by, p.profiles, fmt.Errorf("%s also changed the objects of others", id))
		}
	}
	if conflicts := r.Conflicts(); len(conflicts) > 0 {
		for i := range conflicts {
			conflicts[i].Action = "changed"
		}
		return nil, api.Errorf(api.Conflict, "%s cannot be undone, because afterwards %s. Undo that first, or edit the plan",
			changeID(e.Version()), describeDrift(changes, conflicts))
	}
	p.undoes, p.notes = changeID(e.Version()), []string{"this undoes the change by " + describeChange(e)}
	p.revert(e.Seq, e.RevertsFrom == 0 && planstore.Changes{e}.IsRepair(e.Parent.Seq, time.Now()))
	return r.Bundle()
}

// rollBack returns an earlier plan, with the present objects of ExternalDNS and, for a team, of all others.
func (mg *merger) rollBack(l *snapshot.Live, to *planstore.Plan, p *proposal) (*configs.Bundle, error) {
	changes := mg.history.Changes()
	r := merge.Merge(merge.Input{Document: to.Bundle, Active: l.Bundle, Keep: mg.keptByRollback(l, to.Bundle, p.profiles)})
	var reverted []string
	for _, e := range changes.After(to.Version.Seq) {
		isReverted := func(c api.ObjectDiff) bool {
			return slices.Contains(e.Objects, c.Object) && (p.isShared() || mg.owners.isOwn(l, p.profiles, c.Object))
		}
		if e.Objects == nil && len(p.profiles) == 0 || slices.ContainsFunc(r.Changes, isReverted) {
			reverted = append(reverted, describeChange(e))
		}
	}
	if len(reverted) > 1 {
		p.notes = []string{fmt.Sprintf("this reverts %d changes, by %s. To revert only one, use meridian plan undo",
			len(reverted), strings.Join(firstOf(reverted, maxListed), ", "))}
	}
	target, _ := mg.history.Find(to.Version)
	p.revert(to.Version.Seq+1, target.Hash != "" && !target.Superseded && changes.IsRepair(to.Version.Seq, time.Now()))
	return r.Bundle()
}

func (mg *merger) keptByRollback(l *snapshot.Live, to *configs.Bundle, profiles []string) func(api.ObjectDiff) bool {
	changes, external := mg.history.Changes(), externalDNSProfiles(l.Bundle, to)
	return func(c api.ObjectDiff) bool {
		isOwn := mg.owners.isOwn
		if strings.HasPrefix(c.Object, "file/") { // an unused one is dropped anyway
			isOwn = mg.owners.mayChange
		}
		if len(profiles) > 0 && !isOwn(l, profiles, c.Object) {
			return true
		}
		if name, isProfile := strings.CutPrefix(c.Object, "profile/"); isProfile && external[name] {
			latest := changes.Of(c.Object)
			return c.Action != "changed" || len(latest) == 0 || latest[0].ByExternalDNS()
		}
		return strings.HasPrefix(c.Object, "endpoint/") && strings.Contains(c.Object, "/"+externalDNSEndpoint)
	}
}

const (
	maxListed           = 50             // limits the changes or objects that a message lists in full
	externalDNSEndpoint = "external-dns" // begins the names of its endpoints
)

func externalDNSProfiles(bundles ...*configs.Bundle) map[string]bool {
	out := map[string]bool{}
	isExternal := func(e configs.EndpointDocument) bool { return strings.HasPrefix(e.Name, externalDNSEndpoint) }
	for _, b := range bundles {
		for i, d := 0, b.Decoded(); i < len(d.Profiles); i++ {
			if slices.ContainsFunc(d.Profiles[i].Endpoints, isExternal) {
				out[string(configs.CanonicalProfileName(d.Zone, d.Profiles[i].Name))] = true
			}
		}
	}
	return out
}

// revert marks p as reverting changes from a sequence number on. A repair skips the checks that protect traffic.
func (p *proposal) revert(from uint64, isRepair bool) {
	p.revertsFrom = from
	for _, check := range catalogue.Checks() {
		if isRepair && check.Traffic && (check.ForTeams || p.isShared()) {
			p.bypass = append(slices.Clip(p.bypass), check.Name)
		}
	}
}

// isUrgent reports whether p is a valid undo or rollback that would have to wait for another load.
func (sb *submitter) isUrgent(p proposal) bool {
	if p.urgent || !p.rollback || p.by == restoredBy || len(sb.lock.slot) == 0 {
		return p.urgent
	}
	_, err := p.amend(sb.o.Publisher.Load(), &p)
	return err == nil
}

// latestChange returns the latest change that ExternalDNS did not make, or that of a team.
func (mg *merger) latestChange(l *snapshot.Live, profiles []string) (planstore.Entry, error) {
	isOwn := func(object string) bool { return mg.owners.isOwn(l, profiles, object) }
	for _, e := range slices.Backward(mg.history.Changes()) {
		seemsOthers := len(profiles) > 0 && !slices.ContainsFunc(e.Objects, isOwn)
		if e.ByExternalDNS() || seemsOthers && len(e.Objects) < planstore.MaxObjects { // a full list may be incomplete
			continue
		}
		if e.RevertsFrom == 0 && !seemsOthers {
			return e, nil
		}
		break // two operators who react to one alert must not undo two changes
	}
	return planstore.Entry{}, api.Errorf(api.Conflict, "there is no change to undo, or the latest one was itself an undo; "+
		"name a change from meridian plan history")
}

// reactionTime is how long a rollback may still be meant for the errors that a trial has caused.
const reactionTime = 15 * time.Minute

// undoLatest stops the change that is in its trial, or else undoes the latest one.
func (ex *executor) undoLatest(ctx context.Context, l *snapshot.Live, o changeRequest) (api.Change, error) {
	lock, p := ex.submits.lock, ex.proposalFor(ctx, o)
	stopped := lock.stopped.Load()
	seen, _ := ex.merger.latestChange(l, o.Terms.Profiles)
	p.urgent, p.amend = true, func(l *snapshot.Live, p *proposal) (*configs.Bundle, error) {
		e, err := ex.merger.latestChange(l, o.Terms.Profiles)
		switch by := lock.stopped.Load(); {
		case by != stopped && p.isShared() && (*by == byFile || *by == p.by || err != nil):
			return nil, errTrialStopped
		case by != stopped && p.isShared():
			return nil, needsNoUndo("a change by "+api.DescribeCaller(*by)+" was stopped in its trial, so it needs no undo", e)
		case err != nil:
			return nil, err
		case e.Seq != seen.Seq && p.term == 0:
			return nil, api.Errorf(api.Precondition, "nothing was undone, because %s has just changed the plan", describeChange(e))
		}
		if err := ex.checkLatestIsActive(l, e); err != nil && p.isShared() {
			return nil, err
		}
		named := o
		named.To, named.Undo = "", changeID(e.Version())
		return ex.amend(ctx, l, named, p)
	}
	out, err := ex.submits.submit(ctx, p, o.Terms)
	if errors.Is(err, errTrialStopped) {
		out.Findings, err = warning("trial_stopped", "the latest change was stopped in its trial, and the active plan "+
			"is unchanged. To undo an earlier change, name it from meridian plan history"), nil
		out.Noop = true
	}
	return out, err
}

// checkLatestIsActive fails if a change after e has not become active, because the caller probably means that one.
func (ex *executor) checkLatestIsActive(l *snapshot.Live, e planstore.Entry) error {
	switch held, interrupted := ex.failures.held.Load(), ex.submits.lock.interrupted.Load(); {
	case held != nil && !held.At.Before(e.At) && held.Version.Seq > e.Seq:
		return needsNoUndo("the latest change was held, so it needs no undo", e)
	case interrupted != nil && interrupted.active == l.Version && time.Since(interrupted.at) < reactionTime:
		return needsNoUndo("the trial of the latest change was interrupted, so it needs no undo unless it starts again", e)
	}
	return nil
}

func needsNoUndo(why string, earlier planstore.Entry) error {
	return api.Errorf(api.Conflict, "%s. To undo the change before it, run: meridian plan undo %s --reason WHY",
		why, changeID(earlier.Version()))
}
