package playbookrunner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/playbook"
	"meridian/node/base/problems"
	"meridian/node/decide/drillrunner"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Drills lists the drills and the runs, newest first, and the playbooks of the plan.
func (p *Runner) Drills(ctx context.Context, limit int) (api.Drills, error) {
	out, err := p.opts.Drills.Drills(ctx, limit)
	all := p.store.all()
	for i, r := range all {
		if i < limit || !r.Ended() {
			out.Drills = append(out.Drills, p.show(r))
		}
	}
	slices.SortStableFunc(out.Drills, func(a, b api.Drill) int { return b.At.Compare(a.At) })
	if len(out.Drills) > limit { // a run can last for weeks, and nothing that is running may drop out of the list
		rest := slices.DeleteFunc(out.Drills[limit:], func(d api.Drill) bool { return d.Ended != nil })
		out.Drills = out.Drills[:limit+len(rest)]
	}
	if l := p.opts.Snapshots.Load(); l != nil {
		for _, b := range l.Service.Playbooks {
			out.Playbooks = append(out.Playbooks, api.Playbook{Name: b.Name, From: string(b.From), To: string(b.To)})
		}
	}
	return out, err
}

// Drill returns a drill or a run.
func (p *Runner) Drill(ctx context.Context, id string) (api.Drill, error) {
	if r := p.store.find(id); r != nil {
		return p.show(r), nil
	}
	return p.opts.Drills.Drill(ctx, id)
}

func (p *Runner) show(r *run) api.Drill {
	out := api.Drill{
		ID: r.spec.ID, Location: string(r.Playbook.From), Mode: string(drill.Drain), State: string(drill.Running),
		By: r.spec.By, Reason: r.spec.Reason, At: r.Log[0].Began.UTC(), Playbook: p.view(r),
		Hypothesis: drillrunner.ShowHypothesis(r.spec.Hypothesis),
	}
	if head := r.Head(); r.Ended() {
		out.State, out.End, out.Ended = string(drill.Ended), string(drill.Expired), api.Instant(head.Ended)
		if head.Status == playbook.Aborted {
			out.End, out.AbortedBy, out.Why = string(drill.Aborted), head.By, cmp.Or(head.Text, head.Reason)
		}
		if out.Provisional = r.results == nil; !out.Provisional {
			out.Verdict, out.FailedRequests = drillrunner.ShowResult(r.results.Verdict), &r.results.Failures.Failed
			out.Regressions = r.results.Violations()
		}
	}
	return out
}

// view describes the progress of a run, and what an operator can do next.
func (p *Runner) view(r *run) *api.PlaybookRun {
	v := &api.PlaybookRun{
		Name: r.Playbook.Name, From: string(r.Playbook.From), To: string(r.Playbook.To),
		RealLoss: r.RealLoss, Step: min(r.Position()+1, len(r.Steps)), Node: r.Head().Node,
	}
	for i := range r.Steps {
		s := api.PlaybookStep{Number: i + 1, Kind: string(r.Steps[i].Kind), Title: title(r.Run, i), Back: i >= r.Stay(), Status: "pending"}
		if e := r.Latest(i); e != nil {
			s.Status, s.By, s.Text = string(e.Status), e.By, e.Text
			s.Began, s.Ended = api.Instant(e.Began), api.Instant(e.Ended)
		}
		v.Steps = append(v.Steps, s)
	}
	if l := p.opts.Snapshots.Load(); l != nil && p.isCurrent(r) {
		v.Moved, v.Paused = places(l, r)
	}
	state, next := p.describe(r, v)
	parts := []string{state}
	for _, a := range r.Alarms[max(0, len(r.Alarms)-1):] {
		parts = append(parts, fmt.Sprintf("Alarm from %s: %s", a.By, a.Text))
	}
	if len(v.Moved) > 0 {
		parts = append(parts, fmt.Sprintf("Moved out of %s: %s", v.From, configs.Listed(v.Moved)))
	}
	if len(v.Paused) > 0 {
		parts = append(parts, fmt.Sprintf("Paused, so that requests fail after 30 s: %s", configs.Listed(v.Paused)))
	}
	v.Situation = strings.Join(parts, ". ") + "."
	v.Summary = v.Situation + prefixed(" ", strings.ReplaceAll(next, "{ID}", r.spec.ID))
	return v
}

// isCurrent reports whether the present place of a run's services is due to that run.
func (p *Runner) isCurrent(r *run) bool {
	if !r.Ended() {
		return true
	}
	later := func(o *run) bool { return o.number > r.number && o.Playbook.Name == r.Playbook.Name }
	return r.Head().Status == playbook.Aborted && !slices.ContainsFunc(p.store.all(), later)
}

const goBack = "To start the way back, run: meridian drill back {ID}"

// describe sets the state of a run and its actions. It returns a sentence about the state, and the next command.
func (p *Runner) describe(r *run, v *api.PlaybookRun) (state, next string) {
	head, at := r.Head(), fmt.Sprintf("Step %d (%s)", v.Step, v.Steps[v.Step-1].Title)
	nodes, _ := p.inContact()
	switch {
	case head.Status == playbook.Aborted:
		v.State = api.RunAborted
		state, next = fmt.Sprintf("The run was aborted at step %d", v.Step), p.afterAbort(r, v)
		if step, open := r.OpenCall(nodes); open && next != "" {
			next = fmt.Sprintf("First make sure that the webhook of step %d has ended. %s", step+1, next)
		}
		return state, next
	case r.Ended():
		v.State = api.RunCompleted
		if last := r.Latest(r.Stay() - 1); last == nil || !last.Passed() {
			return "The way back was started early, and is complete", ""
		}
		return "All steps have run", ""
	case head.Status == playbook.Waiting && r.Position() == r.Stay():
		v.State, v.Actions = api.RunMoved, []string{api.GoBack}
		return "The way out is complete, and nothing returns automatically", goBack
	case head.Status == playbook.Waiting && r.PendingAlarm() != nil:
		v.State, state = api.RunStopped, at+" cannot be approved because of an alarm"
	case head.Status == playbook.Waiting:
		v.State, v.Actions, state = api.RunWaiting, []string{api.ApproveStep}, at+" is waiting"
		next = fmt.Sprintf("To approve it, run: meridian drill approve {ID} --step %d", v.Step)
	case head.Status == playbook.Failed:
		v.State, state = api.RunStopped, at+" has failed: "+head.Text
	case !slices.Contains(nodes, head.Node):
		v.State = api.RunStopped
		state = fmt.Sprintf("%s was running on node %s, which is out of contact and may have got further", at, head.Node)
	default:
		v.State = api.RunRunning
		return fmt.Sprintf("%s is running on node %s", at, head.Node), ""
	}
	return state, addActions(r, v, next)
}

// addActions adds the actions of a run that has stopped or waits for an approval, and returns the next command.
func addActions(r *run, v *api.PlaybookRun, next string) string {
	if v.State == api.RunStopped {
		v.Actions, next = []string{api.RetryStep}, "To repeat the step, run: meridian drill continue {ID}"
		if !r.Steps[r.Position()].Waits() {
			v.Actions = append(v.Actions, api.SkipStep)
		}
	}
	if !r.Returning() && (canGoBack(r, v) || r.Position() == r.Stay()) {
		v.Actions = append(v.Actions, api.GoBack)
	}
	return next
}

// afterAbort is like addActions, for a run that has been aborted.
func (p *Runner) afterAbort(r *run, v *api.PlaybookRun) string {
	switch {
	case canGoBack(r, v) && len(p.rivals(r)) == 0:
		v.Actions = []string{api.GoBack}
		return goBack
	case len(v.Paused) > 0:
		return fmt.Sprintf("If the primary database is still in %s, run: meridian profile switchover %s %[1]s. "+
			"Otherwise run: meridian profile switchover %[2]s %[3]s", v.From, v.Paused[0], v.To)
	}
	return ""
}

// canGoBack reports whether the way back would return a service, and leave none paused.
func canGoBack(r *run, v *api.PlaybookRun) bool {
	returned := map[string]bool{}
	for _, name := range playbook.Moved(r.Steps[r.Stay():]) {
		returned[string(name)] = true
	}
	returns := func(name string) bool { return returned[name] }
	stays := func(name string) bool { return !returned[name] }
	return slices.ContainsFunc(slices.Concat(v.Moved, v.Paused), returns) && !slices.ContainsFunc(v.Paused, stays)
}

// movedOut lists the services without singleActive that a playbook keeps out of the run's location now.
func movedOut(l *snapshot.Live, r *run) []routing.ProfileName {
	return slices.DeleteFunc(playbook.Moved(r.Playbook.Steps), func(name routing.ProfileName) bool {
		t := intent.Target{Object: snapshot.ObjectOf(name, r.Playbook.From), Property: intent.DisableLocation}
		h := l.Outcome.At(t).Layers[intent.Standing]
		return h == nil || !h.ByPlaybook()
	})
}

// places says where the services of a run are now. The log may not know, if a node was lost during a step.
func places(l *snapshot.Live, r *run) (moved, paused []string) {
	for _, name := range movedOut(l, r) {
		moved = append(moved, string(name))
	}
	for _, name := range r.Playbook.SingleActive {
		switch a := l.Active[name]; {
		case r.Ended() && !r.Away(name):
		case a.Switching:
			paused = append(paused, string(name))
		case a.Location == r.Playbook.To:
			moved = append(moved, string(name))
		}
	}
	return moved, paused
}

// Problems reports the runs that have not finished.
func (p *Runner) Problems(*snapshot.Live) (out []api.Problem) {
	add := problems.Collect(&out)
	for _, r := range p.store.all() {
		if r.Ended() {
			continue
		}
		v, code := p.view(r), catalogue.PlaybookRunning
		if v.State == api.RunStopped || r.PendingAlarm() != nil {
			code = catalogue.PlaybookStopped
		}
		add(code, "drill/"+r.spec.ID, "playbook %s: %s", v.Name, v.Summary)
	}
	return out
}

// servicesOf lists the services that the steps of a run move or pause.
func servicesOf(r *playbook.Run) (names []string) {
	for _, s := range r.Steps {
		for _, name := range s.Services {
			names = append(names, string(name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// title describes a step.
func title(r *playbook.Run, step int) string {
	const maxNamed = 8
	s, from := r.Steps[step], r.Playbook.From
	names := configs.Listed(s.Services)
	if len(s.Services) > maxNamed {
		names = fmt.Sprintf("%s and %d more services", s.Services[0], len(s.Services)-1)
	}
	switch s.Kind {
	case playbook.Move:
		if singleActive, _ := r.Playbook.Split(s.Services); step > r.Stay() || len(singleActive) == len(s.Services) {
			return fmt.Sprintf("move %s to %s", names, r.Destination(step))
		}
		return fmt.Sprintf("move %s out of %s", names, from)
	case playbook.Pause:
		return "pause " + names
	case playbook.Approve:
		return "approve: " + s.Question
	case playbook.Call:
		return "call " + s.Address()
	case playbook.Stay:
		return "start the way back"
	case playbook.Disable, playbook.Enable:
	}
	return fmt.Sprintf("%s %s", s.Kind, from)
}

func stepList(r *playbook.Run) (out []string) {
	for i := range r.Steps {
		out = append(out, fmt.Sprintf("%d. %s", i+1, title(r, i)))
	}
	return out
}
