package playbookrunner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/playbook"
	"meridian/routing"
)

// StartDrill starts a drill, which may be the rehearsal of a playbook.
func (p *Runner) StartDrill(ctx context.Context, o api.DrillOrder, t api.ChangeOptions) (api.Change, error) {
	if o.Playbook == "" {
		return p.opts.Drills.StartDrill(ctx, o, t)
	}
	return p.start(ctx, o, false, t)
}

// FailOver runs a playbook because its location has been lost. The location may be "".
func (p *Runner) FailOver(ctx context.Context, name, location string, t api.ChangeOptions) (api.Change, error) {
	return p.start(ctx, api.DrillOrder{Playbook: name, Location: location}, true, t)
}

func (p *Runner) start(ctx context.Context, o api.DrillOrder, realLoss bool, t api.ChangeOptions) (api.Change, error) {
	b, err := p.playbookOf(o)
	if err != nil {
		return api.Change{}, err
	}
	r := &run{Run: &playbook.Run{Playbook: b, RealLoss: realLoss, Steps: b.Sequence(realLoss)}, bypass: t.Bypass}
	p.refresh(ctx)
	findings, err := p.check(ctx, r, o, t)
	if err != nil || t.DryRun {
		out := t.NewChange("drill", "playbook/"+b.Name, p.opts.Node)
		out.Findings, out.Notes, out.State = findings, stepList(r.Run), api.StateOf(*b)
		return out, err
	}
	p.commands.Lock()
	defer p.commands.Unlock()
	if err := refusal(b, p.rivalFindings(r)); err != nil { // one may have started during the checks
		return api.Change{}, err
	}
	for _, rival := range p.rivals(r) {
		if _, err := p.write(ctx, rival, decision(rival, playbook.Aborted, t, replacedBy(r))); err != nil {
			return api.Change{}, err
		}
	}
	r.number = p.store.nextNumber()
	h := record{Number: r.number, Run: r.spec.ID, Header: &header{r.spec, *b, realLoss, t.Bypass}}
	first := playbook.Entry{Turn: 1, Status: playbook.Running, By: t.By, Reason: t.Reason, Began: time.Now()}
	out, err := p.takeTurn(ctx, r, first, nil, h)
	out.Findings = findings
	return out, err
}

func replacedBy(r *run) string { return "it was replaced by " + r.spec.ID }

func (p *Runner) playbookOf(o api.DrillOrder) (*playbook.Playbook, error) {
	l, err := p.opts.Snapshots.Serving()
	if err != nil {
		return nil, err
	}
	var names []string
	for i := range l.Service.Playbooks {
		b := &l.Service.Playbooks[i]
		if names = append(names, b.Name); !strings.EqualFold(b.Name, o.Playbook) {
			continue
		}
		if o.Location != "" && routing.LocationName(o.Location) != b.From {
			return nil, api.Errorf(api.Invalid, "playbook %s moves services out of %s, not %s", b.Name, b.From, o.Location)
		}
		return b, nil
	}
	return nil, api.Errorf(api.NotFound, "playbook %q is not in the plan, which has %s",
		o.Playbook, cmp.Or(configs.Listed(names), "no playbooks"))
}

// decision returns the entry with which an operator begins a turn at the current step.
func decision(r *run, status playbook.Status, t api.ChangeOptions, text string) playbook.Entry {
	now := time.Now()
	return playbook.Entry{
		Turn: r.Head().Turn + 1, Step: r.Position(), Status: status, By: t.By, Reason: t.Reason,
		Began: now, Ended: now, Text: text,
	}
}

// ContinueDrill approves, retries or skips the current step of a run, or starts its way back.
func (p *Runner) ContinueDrill(ctx context.Context, id string, o api.DrillContinuation, t api.ChangeOptions) (api.Change, error) {
	if _, err := p.opts.Snapshots.Serving(); err != nil {
		return api.Change{}, err
	}
	p.refresh(ctx)
	p.commands.Lock()
	defer p.commands.Unlock()
	r := p.store.find(id)
	if r == nil {
		return api.Change{}, api.Errorf(api.NotFound, "%q is not a run of a playbook; see meridian drill list", id)
	}
	v := p.view(r)
	switch {
	case o.Step != 0 && o.Step != v.Step:
		return api.Change{}, api.Errorf(api.Conflict, "the run is no longer at step %d. %s", o.Step, v.Summary)
	case !slices.Contains(v.Actions, o.Action):
		return api.Change{}, api.Errorf(api.Conflict, "the action %q is not possible now. %s", o.Action, v.Summary)
	case o.Action == api.SkipStep && t.Reason == "":
		return api.Change{}, api.Errorf(api.Invalid, "skipping a step requires a reason")
	}
	if o.Action == api.GoBack {
		if err := p.checkOpenCall(r, t.Bypass); err != nil {
			return api.Change{}, err
		}
	}
	e := continuation(r, o.Action, t)
	if t.DryRun {
		out := t.NewChange("drill", "drill/"+id, p.opts.Node)
		if o.Action == api.SkipStep {
			e.Step++
		}
		out.Findings = p.stepFindings(ctx, r, e.Step, t.IsPreview())
		out.State = api.StateOf(r.Head().Turn, v.Step)
		return out, nil
	}
	return p.takeTurn(ctx, r, e, t.Bypass)
}

// continuation returns the entry for one of the actions that continue a run.
func continuation(r *run, action string, t api.ChangeOptions) playbook.Entry {
	e := decision(r, playbook.Done, t, "")
	switch action {
	case api.RetryStep:
		e.Status, e.Ended = playbook.Running, time.Time{}
	case api.SkipStep:
		e.Status = playbook.Skipped
	case api.GoBack:
		e.Step = r.Stay()
	}
	if asked := r.Latest(e.Step); asked != nil && asked.Status == playbook.Waiting && e.Status == playbook.Done {
		e.Began = asked.Began
	}
	return e
}

// AbortDrill ends a drill or a run. It can be called on any node.
func (p *Runner) AbortDrill(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	if p.store.find(id) == nil || p.opts.Snapshots.Load() == nil {
		return p.opts.Drills.AbortDrill(ctx, id, t)
	}
	p.refresh(ctx)
	p.commands.Lock()
	defer p.commands.Unlock()
	r := p.store.find(id)
	switch {
	case r == nil || r.Ended():
		return api.Change{}, api.Errorf(api.NotFound, "drill %q is not running; run `meridian drill list` to see its state", id)
	case t.DryRun:
		out := t.NewChange("drill", "drill/"+id, p.opts.Node)
		out.State = api.StateOf(r.Reversible(false), r.Returning(), r.PausedAt(r.Position()))
		out.Notes = []string{"nothing would move; " + p.view(r).Summary}
		if r.Reversible(false) {
			out.Notes = []string{fmt.Sprintf("the services that have moved would return to %s", r.Playbook.From)}
		}
		return out, nil
	}
	return p.abort(ctx, r, decision(r, playbook.Aborted, t, ""))
}

// abort ends a run, and undoes its moves if that is safe. A node writes an entry before it begins a step, and
// then looks for an abort. So either it stops, or this node learns of the step.
func (p *Runner) abort(ctx context.Context, r *run, e playbook.Entry) (api.Change, error) {
	ctx = context.WithoutCancel(ctx)
	out, err := p.write(ctx, r, e)
	if err != nil {
		return out, err
	}
	unheard := r.Executing() && slices.Contains(p.refresh(ctx), r.Head().Node)
	if unheard {
		out.Findings = append(out.Findings, warning(api.FindingOutOfContact,
			"node %s did not respond. If it is still running, it continues until it learns of this", r.Head().Node))
	}
	if r = p.store.find(r.spec.ID); r != nil {
		if err := p.undo(ctx, r, unheard); err != nil {
			out.Findings = append(out.Findings, warning(catalogue.CheckPlaybook, "the services could not return: %v", err))
		}
		out.Notes = append(out.Notes, p.view(r).Summary)
	}
	return out, nil
}

// undo returns the services of an aborted drill, unless a database may have been involved.
func (p *Runner) undo(ctx context.Context, r *run, unheard bool) error {
	if r.Head().Status != playbook.Aborted || !r.Reversible(unheard) || len(p.rivals(r)) > 0 {
		return nil
	}
	x := execution{Runner: p, run: r, by: r.Head().By, bypass: []string{catalogue.CheckDegraded}} // as any drill, it can always end
	return x.switchLocation(ctx, playbook.Moved(r.Playbook.Steps), false)
}
