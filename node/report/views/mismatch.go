package views

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/node/declare/overrides"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const notInPlanAdvice = "It is not in the plan, but the override applies if it returns. To remove the override"

// isForced reports whether an operator has overridden the health status of a target.
func isForced(l *snapshot.Live, id healthprobe.TargetID) bool {
	_, forced := l.Outcome.Effective[intent.Target{Object: intent.TargetObject(string(id)), Property: intent.Verdict}]
	return forced
}

// contestedDecisions returns the decisions on the targets that have a vote against them or an override. It leaves
// out the endpoints that planned work takes down or has just brought back. Their observers disagree for a while,
// because each probes at its own time.
func (vw *Views) contestedDecisions(l *snapshot.Live) map[healthprobe.TargetID]healthprobe.Decision {
	all, out := vw.o.Snapshots.Decisions(), map[healthprobe.TargetID]healthprobe.Decision{}
	for id, d := range all {
		if d.Down == 0 {
			continue
		}
		m := l.Index.Monitor[id]
		if m != nil && (m.Gateway != "" || !l.ExpectedDown(m) && (d.Up == 0 || !vw.o.Journal.IsPlanned(id))) {
			out[id] = d
		}
	}
	for t := range l.Outcome.Effective {
		if id := healthprobe.TargetID(t.Object.Name()); t.Property == intent.Verdict && l.Index.Monitor[id] != nil {
			out[id] = all[id]
		}
	}
	return out
}

func (vw *Views) mismatches(l *snapshot.Live) []api.Problem {
	contested := vw.contestedDecisions(l)
	if len(contested) == 0 { // decoding the rows takes time
		return liveView{l}.forcedWithoutEndpoint()
	}
	return liveView{l}.mismatches(contested, vw.matrixRows(l))
}

// mismatches reports the contested targets whose health status disagrees with the probe results. The
// cause is an override, paused failover, too few votes or a broken network path.
func (l liveView) mismatches(
	decisions map[healthprobe.TargetID]healthprobe.Decision, rows map[routing.LocationName][]observerRow,
) []api.Problem {
	locations := slices.Sorted(maps.Keys(rows))
	out := l.forcedWithoutEndpoint()
	unreached := map[string][]string{} // by observer, the targets that only other observers reach
	for _, id := range slices.Sorted(maps.Keys(decisions)) {
		t := l.matrixTarget(id, decisions[id], locations, rows)
		switch {
		case t.Forced:
			out = append(out, l.forced(&t))
		case t.Verdict != routing.Up.String(), decisions[id].Health != routing.Up: // the decision may be newer than l
		case t.Conclusion == catalogue.TargetDown:
			out = append(out, l.unconfirmed(&t))
		case decisions[id].Disputed:
			out = append(out, api.NewProblem(catalogue.HealthDisputed, "target/"+t.ID,
				"%s", t.ID+" stays in DNS, because the only locations that cannot reach it are down themselves. "+
					"Check from outside whether it works"))
		case t.Conclusion == catalogue.PathBroken:
			for i := range t.Cells {
				if c := &t.Cells[i]; c.Fresh && c.Verdict == routing.Down.String() && c.Observer != string(l.Index.Monitor[id].Location) {
					unreached[c.Observer] = append(unreached[c.Observer], t.ID)
				}
			}
		}
	}
	for _, observer := range slices.Sorted(maps.Keys(unreached)) {
		out = append(out, api.NewProblem(catalogue.PathBroken, "location/"+observer,
			"%s cannot reach %s, although other locations can. Unless the target has only just failed or recovered, the network between them is broken or losing packets, which may affect clients. For details, run: meridian health --matrix",
			observer, problems.Abbreviate(unreached[observer])))
	}
	return out
}

// forced reports a health status that an operator has overridden. It is critical if
// that sends clients to a target that is down.
func (l liveView) forced(t *api.MatrixTarget) api.Problem {
	o := intent.TargetObject(t.ID)
	e := l.Outcome.Effective[intent.Target{Object: o, Property: intent.Verdict}]
	p := api.NewProblem(catalogue.VerdictForced, string(o), "")
	found := ""
	switch {
	case t.Verdict == routing.Up.String() && t.Conclusion == catalogue.TargetDown:
		p.Severity, found = catalogue.Critical, "; its probes fail, but clients are still sent there"
	case t.Verdict == routing.Down.String() && t.Conclusion == "ok":
		found = "; all of its probes succeed"
	}
	p.Text = fmt.Sprintf("%s is forced %s%s%s. To return to automatic health checks, run: meridian health force %[1]s auto", t.ID, t.Verdict, l.describeOverride(e.By), found)
	return p
}

// forcedWithoutEndpoint reports the forced health statuses of endpoints that have left the plan.
func (l liveView) forcedWithoutEndpoint() (out []api.Problem) {
	for t, e := range l.Outcome.Effective {
		name := t.Object.Name()
		if t.Property != intent.Verdict || e.By == nil || strings.Count(name, "/") != 1 { // gateways have longer IDs
			continue
		}
		if _, inPlan := l.EndpointOf(name); !inPlan && l.Index.Monitor[healthprobe.TargetID(name)] == nil {
			out = append(out, api.NewProblem(catalogue.VerdictForced, "endpoint/"+name,
				"%s is forced %s%s. %s, run: meridian health force %[1]s auto", name, e.Text, l.describeOverride(e.By), notInPlanAdvice))
		}
	}
	return sorted(out)
}

// unconfirmed reports a target that is still in DNS answers although no observer
// reaches it.
func (l liveView) unconfirmed(t *api.MatrixTarget) api.Problem {
	p := api.NewProblem(catalogue.DownUnconfirmed, "target/"+t.ID, "")
	if snapshot.Frozen(l.Outcome) {
		p.Text = t.ID + " is down, but clients are still sent there because automatic failover is paused. To resume it, run: meridian freeze --off"
		return p
	}
	way := "meridian health force " + t.ID + " down --for 1h --reason WHY"
	if at := l.Index.Monitor[healthprobe.TargetID(t.ID)].Location; at != "" {
		way = "meridian location disable " + string(at) + " --reason WHY"
		if !l.HasWorkingAlternative(at) {
			way = ""
		}
	}
	p.Text = t.ID + " is down for all reachable observers, but they are too few for a quorum, so clients are still sent there"
	if way != "" {
		p.Text += ". If you know that it is down, run: " + way
	}
	return p
}

// describeOverride returns a suffix with an override's author, reason, start and
// expiry.
func (l liveView) describeOverride(h *intent.Held) string {
	if h == nil {
		return " in the plan"
	}
	const layout = "2006-01-02 15:04:05Z"
	end := "further notice"
	if until := overrides.Until(h, l.Live); until != nil {
		end = until.Format(layout)
	}
	return " by " + describeAuthor(h) + " since " + h.ID.Time.Wall().UTC().Format(layout) + " until " + end
}

// describeAuthor names the author of an override, with the reason if there is one.
func describeAuthor(h *intent.Held) string {
	if h.Reason == "" {
		return api.DescribeCaller(h.By)
	}
	return api.DescribeCaller(h.By) + " (" + h.Reason + ")"
}

// disabledSettings returns the settings that disable something. Endpoints and backends that the plan disables
// are left out, because they are part of the design of their service.
func (l liveView) disabledSettings() map[intent.Target]*intent.Held {
	out := map[intent.Target]*intent.Held{}
	addFromPlan := func(o intent.Object, p intent.Property) {
		t := intent.Target{Object: o, Property: p}
		if text, _ := l.PlanText(t); p.Off(text) && l.Outcome.Effective[t].By == nil {
			out[t] = nil
		}
	}
	for i := range l.Service.Regions {
		addFromPlan(intent.LocationObject(string(l.Service.Regions[i].Name)), intent.DisableGateway)
	}
	for i := range l.Service.Plan.Profiles {
		addFromPlan(intent.ProfileObject(string(l.Service.Plan.Profiles[i].Name)), intent.ProfileStatus)
	}
	disabling := []intent.Property{intent.DisableGateway, intent.ProfileStatus, intent.EndpointStatus, intent.BackendStatus}
	for t, e := range l.Outcome.Effective {
		if e.By != nil && slices.Contains(disabling, t.Property) && t.Property.Off(e.Text) {
			out[t] = e.By
		}
	}
	return out
}

// disabledProblems reports what operators have disabled. That is usually just
// information that explains where clients are sent. It is a warning for the service's
// own profile, and for another profile that clients have queried.
func (l liveView) disabledProblems(asked func(profile string) bool) []api.Problem {
	var out []api.Problem
	for t, by := range l.disabledSettings() {
		kind, name := t.Object.Kind(), t.Object.Name()
		severity, effect := catalogue.Info, ""
		if t.Property == intent.ProfileStatus {
			effect = ", so its DNS name does not resolve"
			if name == l.Service.Name || by != nil && asked(name) {
				severity = catalogue.Warning
			}
		}
		out = append(out, api.NewProblem(catalogue.SwitchedOff, string(t.Object),
			"%s %s is disabled%s%s. %s", kind, name, l.describeOverride(by), effect, l.howToUndo(t, "enable")).As(severity))
	}
	return sorted(out)
}

// howToUndo returns advice on ending an override. An object that has left the plan cannot be enabled.
func (l liveView) howToUndo(t intent.Target, verb string) string {
	advice, command := undoPurpose(l.Outcome.At(t).By, verb), "enable"
	if _, inPlan := l.PlanText(t); !inPlan {
		advice, command = notInPlanAdvice, "reset"
	}
	return fmt.Sprintf("%s, run: meridian %s %s %s", advice, t.Object.Kind(), command, t.Object.Name())
}

// undoPurpose introduces the command that ends an override. A playbook may have to call a webhook first.
func undoPurpose(h *intent.Held, verb string) string {
	if h != nil && h.ByPlaybook() {
		return "It returns on the playbook's way back. To " + verb + " it without those steps"
	}
	return "To " + verb + " it"
}

// recentlyQueried returns a function that reports whether this node has received
// queries for a profile in the last few hours.
func (vw *Views) recentlyQueried() func(profile string) bool {
	read := sync.OnceValue(func() map[routing.ProfileName]bool {
		out := map[routing.ProfileName]bool{}
		if vw.o.DNS != nil {
			all, _, _ := vw.o.DNS.Asked()
			for _, a := range all {
				out[a.Profile] = true
			}
		}
		return out
	})
	return func(profile string) bool { return read()[routing.ProfileName(profile)] }
}
