package simulation

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/testing/world"
)

// This file holds the operator of TestPlaybookWorlds, who uses only the actions that a run lists and the commands
// that its messages suggest.

// The first commands after a fault.
const (
	continueRun      = "continue"
	abortRun         = "abort"
	abortImmediately = "abort while the run still seems to be running"
	turnBack         = "go back"
)

const (
	maxDecisions = 20
	// maxRunning limits the time for which a run may seem to be running. A step gives up after 30 s.
	maxRunning = 2 * time.Minute
)

func playbookOptions() api.ChangeOptions {
	t := operatorTerms()
	t.Reason = "exercise"
	return t
}

func hasEnded(v *api.PlaybookRun) bool {
	return v.State == api.RunCompleted || v.State == api.RunAborted
}

func (r *playbookRun) startRun() {
	r.console = r.otherThan(world.Nowhere)
	r.logf("node %d starts the run", r.console)
	var change api.Change
	var err error
	if runner := r.serving(r.console).Decide.Playbooks; r.plan.realLoss {
		change, err = runner.FailOver(r.t.Context(), "leave", "", playbookOptions())
	} else {
		change, err = runner.StartDrill(r.t.Context(), api.DrillOrder{Playbook: "leave"}, playbookOptions())
	}
	r.check(err)
	r.id = strings.TrimPrefix(change.Object, "drill/")
	var kinds []string
	for _, s := range r.view().Steps {
		kinds = append(kinds, s.Kind)
	}
	if !slices.Equal(kinds, r.plan.steps()) {
		r.failf("got the steps %v, want %v", kinds, r.plan.steps())
	}
}

// view returns the run as the operator's node shows it. If that node has not heard of the run, the operator
// has to repair the fault.
func (r *playbookRun) view() *api.PlaybookRun {
	d, err := r.serving(r.console).Decide.Playbooks.Drill(r.t.Context(), r.id)
	if err != nil && r.repairFault() {
		r.wait(r.laws.recoveryTime())
		return r.view()
	}
	r.check(err)
	r.judge(func(m *playbookModel) {
		if s := d.Playbook.Steps[0]; s.Status == "done" && !r.mayReturn {
			m.away[secondService] = true
		}
		if s := d.Playbook.Steps[3]; s.Status == "done" && !r.mayReturn && !r.plan.database {
			m.away[mainService] = true
		}
	})
	return d.Playbook
}

// follow waits until the run needs an operator or has ended. It injects the fault on the way.
func (r *playbookRun) follow() *api.PlaybookRun {
	for began := time.Now(); time.Since(began) < maxRunning; r.awaitChange(time.Second) {
		v := r.view()
		if !r.interrupted && v.Step >= r.plan.step {
			r.interruptStep(v)
			v = r.view()
		}
		if v.State != api.RunRunning || r.interrupted && !r.reacted && r.plan.reaction == abortImmediately {
			return v
		}
		text := v.Steps[v.Step-1].Text
		if strings.Contains(text, "meridian profile release") && r.laws.lost == world.Nowhere {
			r.runSuggestions(text)
		}
	}
	r.failf("progress: the run has been running for %v: %s", maxRunning, r.view().Summary)
	return nil
}

func (r *playbookRun) awaitChange(limit time.Duration) {
	select {
	case <-r.changed:
	case <-time.After(limit):
	}
	r.wait(0)
}

// interruptStep injects the fault after the world's delay, or at the moment when the step ends.
func (r *playbookRun) interruptStep(v *api.PlaybookRun) {
	if v.Step != r.plan.step || v.State == api.RunCompleted {
		r.failf("the world has missed step %d: %s", r.plan.step, v.Summary)
	}
	end := time.Now().Add(r.plan.delay)
	if r.plan.fault.inWebhook() {
		end = time.Now().Add(maxRunning)
	}
	for ; time.Now().Before(end) && v.Step == r.plan.step && v.State == api.RunRunning; v = r.view() {
		if r.awaitChange(min(time.Until(end), webhookTime/4)); r.plan.fault.inWebhook() && r.wasCalled(r.plan.step) {
			break
		}
	}
	if r.plan.fault.inWebhook() && !r.wasCalled(r.plan.step) {
		r.failf("the webhook was not called: %s", v.Summary)
	}
	r.interrupt()
}

func (r *playbookRun) wasCalled(step int) (called bool) {
	r.judge(func(m *playbookModel) { _, called = m.calls[step] })
	return called
}

// operate makes decisions until the run has ended, everything is repaired and nothing is left to do.
func (r *playbookRun) operate() {
	for range maxDecisions {
		v := r.follow()
		r.logf("node %d shows: %s %v", r.console, v.Summary, v.Actions)
		r.checkActions(v)
		if r.interrupted && !r.reacted {
			r.react(v)
		} else if r.checkView(); !r.decide(r.view()) {
			return
		}
	}
	r.failf("progress: the run has not ended after %d decisions", maxDecisions)
}

// checkActions checks that a run offers a way to continue, unless it is running or has nothing left to do.
func (r *playbookRun) checkActions(v *api.PlaybookRun) {
	finished := v.State == api.RunCompleted || v.State == api.RunAborted && len(v.Moved)+len(v.Paused) == 0
	if v.State != api.RunRunning && !finished && len(v.Actions) == 0 {
		r.failf("progress: no action is available: %s", v.Summary)
	}
}

// checkView compares the view with the requests of the next seconds, if it stays the same for that long.
// A node can say nothing about the other side of a partition.
func (r *playbookRun) checkView() {
	before := r.view()
	r.wait(2 * clientGap)
	if after := r.view(); after.Summary == before.Summary && r.isolated.Load() == nil {
		r.judge(func(m *playbookModel) { m.checkPlaces(after.Moved, after.Paused, hasEnded(after)) })
	}
}

// react gives the first command after the fault.
func (r *playbookRun) react(v *api.PlaybookRun) {
	if r.reacted = true; r.plan.reaction != abortImmediately {
		r.wait(r.plan.hesitation)
		if r.plan.repairsFirst && r.repairFault() {
			r.wait(time.Duration(r.random.IntN(10_000)) * time.Millisecond)
		}
		r.checkView()
		v = r.view()
	}
	switch reaction := r.plan.reaction; {
	case hasEnded(v):
	case reaction == abortRun, reaction == abortImmediately:
		r.abort(v)
	case reaction == turnBack && slices.Contains(v.Actions, api.GoBack):
		r.goBack(v)
	case v.State == api.RunStopped && r.plan.fault == hookFailsLate && oneOf(r.random, false, true):
		r.act(v, api.SkipStep)
	case v.State == api.RunStopped:
		r.act(v, api.RetryStep)
	}
}

// decide takes the next step, and reports whether there was one.
func (r *playbookRun) decide(v *api.PlaybookRun) bool {
	switch {
	case v.State == api.RunRunning:
	case v.State == api.RunWaiting:
		r.checkDisableIsRefused()
		r.judge(func(m *playbookModel) {
			m.rebuildReplicas()
			m.approved[v.Step] = true
		})
		r.act(v, api.ApproveStep)
	case v.State == api.RunStopped:
		if r.repairFault() {
			r.wait(r.laws.recoveryTime())
		} else {
			r.runSuggestions(v.Summary)
			r.act(v, api.RetryStep)
		}
	case slices.Contains(v.Actions, api.GoBack):
		r.goBack(v)
	case r.repairRegion() || r.repairFault():
		r.wait(r.laws.recoveryTime())
	default:
		return false
	}
	return true
}

func (r *playbookRun) abort(v *api.PlaybookRun) {
	if !r.plan.realLoss && v.Step <= firstDataStep && !r.wasCalled(firstDataStep) {
		r.allowReturn()
	}
	change, err := r.serving(r.console).Decide.Playbooks.AbortDrill(r.t.Context(), r.id, playbookOptions())
	r.logf("node %d aborts: %v %v, error %v", r.console, change.Notes, change.Findings, err)
	if after := r.view(); !hasEnded(after) {
		r.failf("progress: the run cannot be aborted: %v", err)
	}
}

func (r *playbookRun) allowReturn() {
	r.mayReturn = true
	r.judge(func(m *playbookModel) { clear(m.away) })
}

// goBack starts the way back, once a lost region has returned.
func (r *playbookRun) goBack(v *api.PlaybookRun) {
	if r.repairRegion() {
		r.wait(r.laws.recoveryTime())
		if v = r.view(); !slices.Contains(v.Actions, api.GoBack) {
			return
		}
	}
	// With a database, the services must stay until the webhook has worked.
	if r.mayReturn = true; !r.plan.database {
		r.allowReturn()
	}
	r.mu.Lock()
	r.laws.waysBack++
	r.mu.Unlock()
	r.act(v, api.GoBack)
}

// act sends an action that the view lists. The node may refuse it only if the run has changed meanwhile.
func (r *playbookRun) act(v *api.PlaybookRun, action string) {
	if !slices.Contains(v.Actions, action) {
		r.failf("progress: %s is not among the actions %v", action, v.Actions)
	}
	o := api.DrillContinuation{Action: action, Step: v.Step}
	runner, t := r.serving(r.console).Decide.Playbooks, playbookOptions()
	_, err := runner.ContinueDrill(r.t.Context(), r.id, o, t)
	r.logf("node %d: %s at step %d, error %v", r.console, action, v.Step, err)
	if asksForBypass(err) {
		r.wait(2 * webhookTime)
		r.judge(func(m *playbookModel) { m.inWebhook = false }) // the operator has made sure
		t.Bypass = []string{catalogue.CheckPromotion}
		_, err = runner.ContinueDrill(r.t.Context(), r.id, o, t)
	}
	r.judge(func(m *playbookModel) {
		if err == nil && action == api.GoBack && m.inWebhook {
			m.violate("order: the way back has started while a webhook was running")
		}
	})
	if err != nil && r.view().Summary == v.Summary {
		r.failf("progress: %s was refused: %v", action, err)
	}
}

func asksForBypass(err error) bool {
	return err != nil && strings.Contains(err.Error(), "--bypass "+catalogue.CheckPromotion)
}

// checkDisableIsRefused tries what a second operator might, who does not know of the run.
func (r *playbookRun) checkDisableIsRefused() {
	if !r.plan.database || r.plan.primaryCheck || r.laws.disturbed {
		return
	}
	n, t := r.serving(r.console), playbookOptions()
	active := n.State.Publisher.Load().Active[mainService].Location
	disable := api.Switch{Object: "location/" + string(active), Property: "disableGateway", Text: "true"}
	if _, err := n.Declare.Overrides.Switch(r.t.Context(), []api.Switch{disable}, t); !asksForBypass(err) {
		r.failf("order: disabling %s before the promotion: got the error %v, want a refusal", active, err)
	}
}

// runSuggestions does what a message asks for.
func (r *playbookRun) runSuggestions(text string) {
	found := regexp.MustCompile(`meridian profile (release|switchover) www (\w+)`).FindStringSubmatch(text)
	if r.judge((*playbookModel).rebuildReplicas); found == nil {
		return
	}
	r.logf("node %d runs %q", r.console, found[0])
	if region := slices.Index(simLocations(), found[2]); found[1] == "release" {
		r.check(r.releaseLocation(r.serving(r.console), region))
	} else {
		r.pauseAndPromote(region)
	}
}

// pauseAndPromote follows the runbook for moving an active/passive service, except for its last command.
func (r *playbookRun) pauseAndPromote(region int) {
	r.judge((*playbookModel).rebuildReplicas)
	r.check(r.releaseLocation(r.serving(r.console), region))
	r.check(r.switchover(r.serving(r.console), region, true))
	r.judge(func(m *playbookModel) { m.promote(region) })
}

// undoTakeover moves the service home if a standby has replaced a lost location outside the run.
func (r *playbookRun) undoTakeover() {
	var misplaced bool
	if r.judge(func(m *playbookModel) { misplaced = m.tookOver && m.writer != fromRegion }); misplaced {
		r.logf("the operator undoes the automatic failover")
		r.pauseAndPromote(fromRegion)
		r.check(r.switchover(r.serving(r.console), fromRegion, false))
	}
}

// checkEnd checks that everything is as it was before the run, and that all nodes agree about the run.
func (r *playbookRun) checkEnd() {
	if !r.interrupted {
		r.failf("the world has missed step %d", r.plan.step)
	}
	r.undoTakeover()
	r.wait(2 * clientGap)
	began := time.Now()
	r.wait(drill.Settle + 5*time.Second)
	r.judge(func(m *playbookModel) {
		if m.checkPlaces(nil, nil, true); m.lastFailure.After(began) || m.writer != fromRegion {
			m.violate("recovery: region %d has the writes, and a request failed at %v", m.writer, m.lastFailure)
		}
	})
	var first *drill.PlaybookReport
	for machine := range r.nodes {
		for target, e := range r.serving(machine).State.Publisher.Load().Outcome.Effective {
			if e.By != nil {
				r.failf("recovery: node %d still has the override %v", machine, target)
			}
		}
		report := r.storedReport(machine)
		if machine == 0 {
			first = report
		}
		if diff := cmp.Diff(first.Steps, report.Steps); diff != "" || len(report.Steps) == 0 {
			r.failf("recovery: nodes 0 and %d have different logs:\n%s", machine, diff)
		}
	}
	r.wait(0)
}

// storedReport returns a node's report once its results are final.
func (r *playbookRun) storedReport(machine int) (report *drill.PlaybookReport) {
	runner := r.serving(machine).Decide.Playbooks
	for began := time.Now(); ; r.wait(time.Second) {
		d := must[api.Drill](r.t)(runner.Drill(r.t.Context(), r.id))
		if d.Ended != nil && !d.Provisional {
			break
		}
		if time.Since(began) > 30*time.Second {
			r.failf("recovery: node %d has no final report: %s", machine, d.Playbook.Summary)
		}
	}
	document := must[api.DrillReport](r.t)(runner.DrillReport(r.t.Context(), r.id, "json", nil))
	r.check(json.Unmarshal(document.Body, &report))
	return report
}
