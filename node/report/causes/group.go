package causes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// grouping is the state of one call of Group.
type grouping struct {
	*failures
	backends       map[string]*failedBackend // by name in lower case
	failedBackends []*failedBackend          // in the order of the document
	firstFailed    map[backendUse]int        // index into failedBackends
	hits           map[routing.ProfileID][]hit
}

// Group sets the Cause of each problem, and returns the causes, most urgent first. The problems must be
// sorted by urgency too. l is nil if there is no plan.
func (f *Finder) Group(l *snapshot.Live, problems []api.Problem) []api.Cause {
	var g *grouping
	if l != nil && slices.ContainsFunc(problems, func(p api.Problem) bool { return isSerious(&p) }) {
		g = &grouping{failures: findFailures(l, f.opts.Nodes(), unconfirmed(problems)), hits: map[routing.ProfileID][]hit{}}
		g.findBackends(problems, f.opts.BackendProfiles)
		for i := range problems {
			// A wrong check is not the result of a failure, and its advice must not be hidden below one.
			if p := &problems[i]; isSerious(p) && p.Code != catalogue.CheckNeverPassed {
				p.Cause = g.causeOf(p)
			}
		}
		g.groupOutages(problems)
	}
	groupRest(problems)
	all := collect(problems)
	if g != nil {
		g.describe(all, f.opts.Verdicts())
	}
	out := make([]api.Cause, len(all))
	for i, c := range all {
		c.compose()
		out[i] = c.Cause
	}
	slices.SortStableFunc(out, func(a, b api.Cause) int {
		return cmp.Or(catalogue.Rank(a.Severity)-catalogue.Rank(b.Severity), outageRank(&a)-outageRank(&b),
			len(b.Services)-len(a.Services), min(len(b.Locations), 1)-min(len(a.Locations), 1))
	})
	return out
}

func isSerious(p *api.Problem) bool { return p.Severity != catalogue.Info }

func unconfirmed(problems []api.Problem) map[healthprobe.TargetID]bool {
	out := map[healthprobe.TargetID]bool{}
	for i := range problems {
		if p := &problems[i]; p.Code == catalogue.DownUnconfirmed {
			out[healthprobe.TargetID(strings.TrimPrefix(p.Subject, "target/"))] = true
		}
	}
	return out
}

// causeOf returns the ID of the failure that explains a problem, or "".
func (g *grouping) causeOf(p *api.Problem) string {
	if catalogue.ProblemOf(p.Code).FromSilence {
		return g.silenceCause()
	}
	switch kind, name, _ := strings.Cut(p.Subject, "/"); kind {
	case "target":
		return g.targets[healthprobe.TargetID(name)]
	case "location":
		if g.lost[routing.LocationName(name)] {
			return api.CauseID(api.CauseLocation, name)
		}
	case "node":
		if i := slices.IndexFunc(g.nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
			return g.nodeCause(g.nodes[i])
		}
	case "backend":
		return g.backends[strings.ToLower(name)].cause
	case "pool":
		return g.poolCause(name)
	case "certificate":
		return api.CauseID(api.CauseCertificate, name)
	case "profile":
		if p.Severity == catalogue.Critical {
			return g.profileCause(name, "")
		}
	case "profileLocation":
		return g.steeringCause(p.Code, name)
	}
	return ""
}

// steeringCause returns the failure that made steering move a profile from a location, or "".
func (g *grouping) steeringCause(code, path string) string {
	profile, location, _ := strings.Cut(path, "/")
	if profile == "" || catalogue.ProblemOf(code).Kind != catalogue.Steering {
		return ""
	}
	at := routing.LocationName(location)
	return cmp.Or(g.profileCause(profile, at), g.backendCause(profile, at))
}

// nodeCause returns the cause of a silent node, or "" if it reports.
func (g *grouping) nodeCause(n Node) string {
	switch {
	case n.Silent.IsZero():
		return ""
	case g.lost[n.Location]:
		return api.CauseID(api.CauseLocation, string(n.Location))
	}
	return api.CauseID(api.CauseNode, n.Name)
}

// silenceCause returns the cause of a silent node, preferably the primary, or "".
func (g *grouping) silenceCause() (cause string) {
	for _, n := range g.nodes {
		if cause == "" || n.Primary {
			cause = cmp.Or(g.nodeCause(n), cause)
		}
	}
	return cause
}

// profileCause returns the narrowest cause among the endpoints of a profile in a location, or in all if
// at is empty. A wider one affects other services too, and those are still served.
func (g *grouping) profileCause(name string, at routing.LocationName) (cause string) {
	id, known := g.Structure.ProfileID(routing.ProfileName(name))
	if !known {
		return ""
	}
	for _, h := range g.hitsOf(id) {
		if at == "" || h.location == at {
			cause = narrower(cause, h.cause)
		}
	}
	return cause
}

// narrower returns the ID of the cause that usually affects fewer services. a may be empty.
func narrower(a, b string) string {
	if a == "" || api.CauseWidth(b) < api.CauseWidth(a) {
		return b
	}
	return a
}

// groupRest gives a cause to the problems that no failure explains. One that follows from another gets
// the cause of that one, and many with the same code share a cause.
// Otherwise, the problems of one certificate keep that certificate as their cause.
func groupRest(problems []api.Problem) {
	type kind struct{ code, severity string }
	bySubject, alike := map[string]*api.Problem{}, map[kind]int{}
	for i := range slices.Backward(problems) {
		if p := &problems[i]; p.FollowsFrom == "" {
			bySubject[p.Subject] = p
		}
	}
	var own, following []*api.Problem
	for i := range problems {
		switch p := &problems[i]; {
		case p.Cause != "" && !strings.HasPrefix(p.Cause, api.CauseCertificate+"/"):
		case p.FollowsFrom != "" && bySubject[p.FollowsFrom] != nil:
			following = append(following, p)
		default:
			own = append(own, p)
			alike[kind{p.Code, p.Severity}]++
		}
	}
	for _, p := range own {
		if alike[kind{p.Code, p.Severity}] > maxSeparate {
			p.Cause = api.CauseID(api.CauseOther, p.Code+"/"+p.Severity)
		} else if p.Cause == "" {
			p.Cause = api.CauseID(api.CauseOther, p.Code+"/"+p.Subject)
		}
	}
	for _, p := range following {
		p.Cause = bySubject[p.FollowsFrom].Cause
	}
}

// cause is an api.Cause with its problems.
type cause struct {
	api.Cause
	problems []*api.Problem
	onsets   []time.Time
	firstIn  map[routing.LocationName]time.Time // the first onset in each location
	gateway  time.Time                          // the first onset among gateways
}

// collect returns the causes, each described by its most urgent problem.
func collect(problems []api.Problem) (all []*cause) {
	byID := map[string]*cause{}
	for i := range problems {
		p := &problems[i]
		if byID[p.Cause] == nil {
			byID[p.Cause] = &cause{ID: p.Cause, Severity: p.Severity}
			all = append(all, byID[p.Cause])
		}
		byID[p.Cause].problems = append(byID[p.Cause].problems, p)
	}
	for _, c := range all {
		main := c.problems[max(0, slices.IndexFunc(c.problems, func(p *api.Problem) bool { return p.FollowsFrom == "" }))]
		if i := slices.IndexFunc(c.problems, func(p *api.Problem) bool { return p.Code == catalogue.LocationLost }); i >= 0 {
			main = c.problems[i]
		}
		if i := slices.IndexFunc(c.problems, isOutage); i >= 0 {
			main = c.problems[i]
		}
		c.Kind, _, _ = strings.Cut(c.ID, "/")
		c.Code, c.Subject, c.Summary, c.Problems = main.Code, main.Subject, main.Text, len(c.problems)
		c.Advice = catalogue.ProblemOf(main.Code).PlainAdvice()
	}
	return all
}
