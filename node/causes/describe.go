package causes

import (
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/routing"
)

// describe adds the locations, the time and the effect to the causes that are failures, and replaces their
// summaries. verdicts are those of this node's prober.
func (g *grouping) describe(all []*cause, verdicts []healthprobe.Verdict) {
	byID, firstProbes := map[string]*cause{}, map[healthprobe.TargetID]time.Time{}
	for _, c := range all {
		byID[c.ID] = c
	}
	for i := range verdicts {
		firstProbes[verdicts[i].Target] = verdicts[i].First
	}
	hasTargets := map[*cause]bool{}
	for id, causeID := range g.targets {
		m := g.Index.Monitor[id]
		if c, at := byID[causeID], g.LocationOf(m); c != nil {
			began := onset(firstProbes[id], g.silent[at])
			c.addFailure(at, began)
			hasTargets[c] = true
			if c.Kind == api.CauseLocation && m.Gateway != "" && (c.floor.IsZero() || !began.IsZero() && began.Before(c.floor)) {
				c.floor = began
			}
		}
	}
	for _, b := range g.failedBackends {
		if c := byID[b.cause]; c != nil {
			c.addFailure(b.location, time.Time{})
		}
	}
	g.addEffects(byID)
	for _, c := range all {
		slices.Sort(c.Locations)
		if hasTargets[c] || c.Kind == api.CauseAddress {
			g.summarize(c)
		}
	}
}

// addFailure adds the location and the onset of a failure. Either may be unknown.
func (c *cause) addFailure(at routing.LocationName, began time.Time) {
	if at != "" && !slices.Contains(c.Locations, string(at)) {
		c.Locations = append(c.Locations, string(at))
	}
	if !began.IsZero() {
		c.onsets = append(c.onsets, began)
	}
}

// began returns the first onset that is not clearly before the floor, or else the first of all.
func (c *cause) began() *time.Time {
	const slack = 5 * time.Second
	if len(c.onsets) == 0 {
		return nil
	}
	slices.SortFunc(c.onsets, time.Time.Compare)
	return api.Instant(c.onsets[max(0, slices.IndexFunc(c.onsets, func(t time.Time) bool { return t.Add(slack).After(c.floor) }))])
}

// summarize describes a failure by its cause, instead of by one of its problems.
func (g *grouping) summarize(c *cause) {
	_, name, _ := strings.Cut(c.ID, "/")
	var places []string
	for _, at := range c.Locations {
		places = append(places, g.DisplayName(routing.LocationName(at)))
	}
	in := ""
	if len(places) > 0 {
		in = " in " + configs.Listed(places)
	}
	switch c.Failure = true; c.Kind {
	case api.CauseLocation:
		g.summarizeLocation(c, routing.LocationName(name))
	case api.CauseNode:
		c.Summary = "the gateway of node " + name + in + " is down"
	case api.CauseAddress:
		c.Summary = "the address " + name + in + " is down"
	case api.CauseServices:
		c.Summary = "several services are down" + in
	case api.CauseBackend:
		c.Summary = "backend " + name + in + " is down"
	default:
		if c.Summary = name + " is down" + in; in == "" {
			c.Summary = name + " has an endpoint that is down"
		}
	}
	if c.Kind != api.CauseServices {
		c.Subject = c.ID
	}
	for _, p := range c.problems {
		if p.Since != nil {
			c.addFailure("", *p.Since)
		}
	}
	c.Since = c.began()
}

func (g *grouping) summarizeLocation(c *cause, at routing.LocationName) {
	switch name := g.DisplayName(at); {
	case g.Assess(at).Lost():
		c.Summary = name + " is down in a drill"
	case g.isSilent(at):
		c.Summary, c.floor = name+" is unreachable", g.silent[at]
		if side := g.ownSide(); len(side) <= len(g.silent) {
			c.Summary += " from " + configs.Listed(side)
			c.Advice = "This node cannot reach a majority of the locations and may itself be cut off. Check from another location."
		}
	default:
		c.Summary = name + " is down"
	}
}

// ownSide returns the display names of the locations whose nodes report.
func (g *grouping) ownSide() (names []string) {
	for _, n := range g.nodes {
		if n.Silent.IsZero() {
			names = append(names, g.DisplayName(n.Location))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
