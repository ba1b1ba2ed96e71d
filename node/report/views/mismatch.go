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

// contestedTargets lists the targets that have a vote against them or an override, sorted.
func (l liveView) contestedTargets(decisions map[healthprobe.TargetID]healthprobe.Decision) (out []healthprobe.TargetID) {
	for id := range l.Index.Monitor {
		_, forced := l.Outcome.Effective[intent.Target{Object: intent.TargetObject(string(id)), Property: intent.Verdict}]
		if d := decisions[id]; forced || d.Down > 0 || d.Disputed {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// mismatches reports targets whose health status disagrees with the probe results. The
// cause is an override, paused failover, too few votes or a broken network path.
func (l liveView) mismatches(
	decisions map[healthprobe.TargetID]healthprobe.Decision, rows map[routing.LocationName][]observerRow,
) []api.Problem {
	locations := slices.Sorted(maps.Keys(rows))
	out := l.forcedWithoutEndpoint()
	unreached := map[string][]string{} // by observer, the targets that only other observers reach
	for _, id := range l.contestedTargets(decisions) {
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
	text := " by " + api.DescribeCaller(h.By)
	if h.Reason != "" {
		text += " (" + h.Reason + ")"
	}
	text += " since " + h.ID.Time.Wall().UTC().Format("2006-01-02 15:04Z")
	if until := overrides.Until(h, l.Live); until != nil {
		text += " until " + until.Format("2006-01-02 15:04Z")
	}
	return text
}

// disabledProblems reports what operators have disabled. That is usually just
// information that explains where clients are sent. It is a warning for the service's
// own profile, and for another profile that clients have queried.
func (l liveView) disabledProblems(asked func(profile string) bool) []api.Problem {
	var out []api.Problem
	service := intent.Target{Object: intent.ProfileObject(l.Service.Name), Property: intent.ProfileStatus}
	all := maps.Clone(l.Outcome.Effective)
	if _, ordered := all[service]; !ordered {
		text, _ := l.PlanText(service)
		all[service] = intent.Effective{Text: text}
	}
	for t, e := range all {
		switch t.Property {
		case intent.DisableGateway, intent.ProfileStatus, intent.EndpointStatus, intent.BackendStatus:
		default:
			continue
		}
		kind, name := t.Object.Kind(), t.Object.Name()
		if e.By == nil && t != service || !t.Property.Off(e.Text) {
			continue
		}
		severity, effect := catalogue.Info, ""
		if t.Property == intent.ProfileStatus {
			effect = ", so its DNS name does not resolve"
			if t == service || asked(name) {
				severity = catalogue.Warning
			}
		}
		out = append(out, api.NewProblem(catalogue.SwitchedOff, string(t.Object),
			"%s %s is disabled%s%s. %s", kind, name, l.describeOverride(e.By), effect, l.howToUndo(t, "enable")).As(severity))
	}
	return sorted(out)
}

// howToUndo returns advice on ending an override. An object that has left the plan cannot be enabled.
func (l liveView) howToUndo(t intent.Target, verb string) string {
	advice, command := "To "+verb+" it", "enable"
	if _, inPlan := l.PlanText(t); !inPlan {
		advice, command = notInPlanAdvice, "reset"
	}
	return fmt.Sprintf("%s, run: meridian %s %s %s", advice, t.Object.Kind(), command, t.Object.Name())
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
