package playbookrunner

import (
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/internal/playbook"
	"meridian/node/decide/drillrunner"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Watch protects the clients of running drills, and completes the records of runs. Call it once a second.
func (p *Runner) Watch() {
	l := p.opts.Snapshots.Load()
	if l == nil {
		return
	}
	settled := time.Since(p.opts.Group.RunningSince(time.Now())) > drillrunner.StartGrace
	var watched []drill.Spec
	for _, r := range p.store.all() {
		p.noteRestart(r)
		p.storeResults(r)
		if !guarded(r) || !p.hasMajority() { // what a node sees alone may be its own fault
			continue
		}
		// An operator who continues after an alarm accepts its cause.
		raised := func(by string) bool {
			return slices.ContainsFunc(r.Alarms, func(a playbook.Entry) bool { return a.By == by })
		}
		spec := r.spec
		spec.Signals.Abort = slices.DeleteFunc(slices.Clone(spec.Signals.Abort), func(s drill.Signal) bool {
			return raised(drill.SignalBy(s.Name))
		})
		watched = append(watched, spec)
		err := eachService(l, movedOut(l, r), func(id routing.ProfileID) string { return stranded(l, id, r.Playbook.From) })
		if err != nil && settled && !raised(drill.RecoveryCheck) {
			p.raiseAlarm(r.spec.ID, drill.RecoveryCheck, err.Error())
		}
	}
	p.watcher.Set(watched)
	p.undoLateMoves(l)
}

// guarded reports whether an alarm can be raised. Signals and other services may well fail during a pause.
func guarded(r *run) bool {
	if r.RealLoss || r.Ended() || r.Returning() || r.PendingAlarm() != nil {
		return false
	}
	return len(r.PausedAt(r.Position())) == 0 && r.Steps[r.Position()].Kind != playbook.Pause
}

// stranded explains why a service works worse outside a location than it would there, or returns "".
func stranded(l *snapshot.Live, id routing.ProfileID, from routing.LocationName) string {
	if l.AssessFor(id, from).Health == routing.Down {
		return ""
	}
	return noStandby(l, id, from)
}

// raiseAlarm aborts a drill if that returns its services. Otherwise the drill stops before its next step.
func (p *Runner) raiseAlarm(id, by, why string) {
	ctx := p.opts.Group.Context()
	silent := p.refresh(ctx)
	p.commands.Lock()
	defer p.commands.Unlock()
	r := p.store.find(id)
	if r == nil || !guarded(r) || !p.hasMajority() {
		return
	}
	e := decision(r, playbook.Alarm, api.ChangeOptions{By: by}, why)
	e.Turn-- // a node that is cut off must not overrule what an operator has decided meanwhile
	_, err := p.write(ctx, r, e)
	if err == nil && r.Reversible(slices.Contains(silent, r.Head().Node)) {
		e.Status = playbook.Aborted
		_, err = p.abort(ctx, r, e)
	}
	if err != nil {
		p.opts.Logger.Error("playbook alarm not recorded", "run", id, "error", err)
	}
}

// undoLateMoves removes the overrides of this node that the way back has missed, because the node was cut off or
// had stopped. Only their author is sure to know the run that they belong to.
func (p *Runner) undoLateMoves(l *snapshot.Live) {
	own := map[intent.Object]bool{}
	for t, e := range l.Outcome.Effective {
		if h := e.Layers[intent.Standing]; h != nil && h.ByPlaybook() && string(h.ID.Node) == string(p.opts.Records.ID()) {
			own[t.Object] = true
		}
	}
	for _, r := range p.store.all() {
		if len(own) == 0 {
			return
		}
		late := slices.DeleteFunc(r.Switched(), func(name routing.ProfileName) bool {
			object := snapshot.ObjectOf(name, r.Playbook.From)
			defer delete(own, object) // it does not belong to an older run
			return !own[object] || !r.Returned(name)
		})
		x := execution{Runner: p, run: r, by: r.spec.By, bypass: r.bypass, entry: *r.Head()}
		if err := x.switchLocation(p.opts.Group.Context(), late, false); err != nil {
			p.opts.Logger.Warn("services not returned", "run", r.spec.ID, "error", err)
		}
	}
}

// noteRestart tells the other nodes that this node no longer executes a run.
func (p *Runner) noteRestart(r *run) {
	if r.Head().Node != p.opts.Node || !r.Executing() {
		return
	}
	p.commands.Lock()
	defer p.commands.Unlock()
	if _, executing := p.executing.Load(r.spec.ID); executing || p.store.find(r.spec.ID) != r {
		return
	}
	e := *r.Head()
	if e.Passed() {
		e = playbook.Entry{Turn: e.Turn, Step: e.Step + 1, Began: time.Now()}
	}
	e.Status, e.Ended, e.Text = playbook.Failed, time.Now(), "node "+p.opts.Node+" has restarted"
	if _, err := p.write(p.opts.Group.Context(), r, e); err != nil {
		p.opts.Logger.Error("playbook step not recorded", "run", r.spec.ID, "error", err)
	}
}
