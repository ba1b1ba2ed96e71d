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
	"meridian/node/current"
	"meridian/node/journal"
	"meridian/node/overrides"
	"meridian/routing"
)

// mismatches reports targets whose state in answers differs from the results of
// the observers, and why: an order, a freeze, too few votes, a broken path.
func (l shown) mismatches(rows map[routing.LocationName][]seenRow) []api.Problem {
	locations := slices.Sorted(maps.Keys(rows))
	var out []api.Problem
	unreached := map[string][]string{} // targets that others reach, by observer
	for _, id := range slices.Sorted(maps.Keys(l.Index.Monitor)) {
		t := l.matrixTarget(id, locations, rows)
		switch {
		case t.Forced:
			out = append(out, l.forced(&t))
		case t.Verdict != routing.Up.String():
		case t.Conclusion == "target_down":
			out = append(out, l.unconfirmed(&t))
		case t.Conclusion == "path_broken":
			for i := range t.Cells {
				if c := &t.Cells[i]; c.Fresh && c.Verdict == routing.Down.String() && c.Observer != string(l.Index.Monitor[id].Location) {
					unreached[c.Observer] = append(unreached[c.Observer], t.ID)
				}
			}
		}
	}
	for _, observer := range slices.Sorted(maps.Keys(unreached)) {
		out = append(out, api.Problem{
			Severity: "warning", Code: "path_broken", Subject: "location/" + observer,
			Text: fmt.Sprintf("%s does not reach %s, which others do: unless that has just gone down or come back, a network between them is broken or loses packets, and clients may notice; meridian health --matrix",
				observer, some(unreached[observer])),
		})
	}
	return out
}

// forced reports a verdict that an operator has set: critical if clients are
// sent to a target that is down.
func (l shown) forced(t *api.MatrixTarget) api.Problem {
	o := intent.TargetObject(t.ID)
	e := l.Outcome.Effective[intent.Target{Object: o, Property: intent.Verdict}]
	p := api.Problem{Severity: "info", Code: "verdict_forced", Subject: string(o)}
	found := ""
	switch {
	case t.Verdict == routing.Up.String() && t.Conclusion == "target_down":
		p.Severity, found = "critical", "; it is down, and clients are sent there all the same"
	case t.Verdict == routing.Down.String() && t.Conclusion == "ok":
		found = "; all who probe it find it up"
	}
	p.Text = fmt.Sprintf("%s counts as %s%s%s; to end that: meridian health force %[1]s auto", t.ID, t.Verdict, l.ordered(e.By), found)
	return p
}

// unconfirmed reports a target that is answered although no observer reaches
// it.
func (l shown) unconfirmed(t *api.MatrixTarget) api.Problem {
	p := api.Problem{Severity: "critical", Code: "down_unconfirmed", Subject: "target/" + t.ID}
	if current.Frozen(l.Outcome) {
		p.Text = t.ID + " is down, and clients are sent there all the same: verdicts are frozen; meridian freeze --off"
		return p
	}
	way := "meridian health force " + t.ID + " down --for 1h --reason WHY"
	if at := l.Index.Monitor[healthprobe.TargetID(t.ID)].Location; at != "" {
		way = "meridian location disable " + string(at) + " --reason WHY"
	}
	p.Text = fmt.Sprintf("%s is down for all reachable observers, but these are too few to be sure, and clients are still sent there; if you know that it is dead: %s", t.ID, way)
	return p
}

// ordered describes who gave an order, why, and until when it is in force.
func (l shown) ordered(h *intent.Held) string {
	text := journal.ByWhom(h)
	if h == nil {
		return text
	}
	text += ", since " + h.ID.Time.Wall().UTC().Format("2006-01-02 15:04Z")
	if until := overrides.Until(h, l.Live); until != nil {
		text += " until " + until.Format("2006-01-02 15:04Z")
	}
	return text
}

// withdrawn reports what operators have taken out of service. That is no fault,
// but often explains where clients are sent. It is one if the name of the
// service does not exist for clients, or another name that they ask for.
func (l shown) withdrawn(asked func(profile string) bool) []api.Problem {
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
		severity, effect := "info", ""
		if t.Property == intent.ProfileStatus {
			effect = ": its name does not exist for clients"
			switch {
			case t == service:
				severity = "critical"
			case asked(name):
				severity = "warning"
			}
		}
		out = append(out, api.Problem{
			Severity: severity, Code: "switched_off", Subject: string(t.Object),
			Text: fmt.Sprintf("%s %s is switched off%s%s; to put it back: meridian %[1]s enable %[2]s", kind, name, l.ordered(e.By), effect),
		})
	}
	return sorted(out)
}

// asked returns a function that reports whether clients have asked this node for a
// profile in the last hours.
func (vw *Views) asked() func(profile string) bool {
	read := sync.OnceValue(func() map[routing.ProfileName]bool {
		out := map[routing.ProfileName]bool{}
		if vw.DNS != nil {
			all, _, _ := vw.DNS.Asked()
			for _, a := range all {
				out[a.Profile] = true
			}
		}
		return out
	})
	return func(profile string) bool { return read()[routing.ProfileName(profile)] }
}

// some lists the first few of many.
func some(all []string) string {
	const most = 3
	if len(all) <= most {
		return strings.Join(all, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(all[:most], ", "), len(all)-most)
}
