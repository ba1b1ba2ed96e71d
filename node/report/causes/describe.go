package causes

import (
	"maps"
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
			if m.Gateway != "" {
				c.gateway = earliest(c.gateway, began)
			}
		}
	}
	for _, b := range g.failedBackends {
		if c := byID[b.cause]; c != nil {
			c.addFailure(b.location, time.Time{})
		}
	}
	g.addEffects(byID)
	cutOff := lacksMajority(g.nodes)
	for _, c := range all {
		slices.Sort(c.Locations)
		c.OwnView = cutOff && g.isOutOfReach(c)
		if hasTargets[c] || c.Kind == api.CauseAddress {
			g.summarize(c)
		}
	}
}

// isOutOfReach reports whether a cause concerns a silent node or location.
func (g *grouping) isOutOfReach(c *cause) bool {
	return slices.ContainsFunc(g.nodes, func(n Node) bool {
		return g.nodeCause(n) == c.ID || g.isSilent(n.Location) && slices.Contains(c.Locations, string(n.Location))
	})
}

// earliest returns the earlier of two times, ignoring one that is zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// addFailure adds the location and the onset of a failure. Either may be unknown.
func (c *cause) addFailure(at routing.LocationName, began time.Time) {
	if at != "" && !slices.Contains(c.Locations, string(at)) {
		c.Locations = append(c.Locations, string(at))
	}
	if !began.IsZero() {
		c.onsets = append(c.onsets, began)
	}
	if at != "" {
		if c.firstIn == nil {
			c.firstIn = map[routing.LocationName]time.Time{}
		}
		c.firstIn[at] = earliest(c.firstIn[at], began)
	}
}

// floors returns estimates of when the summary of a cause became true, the best first. Earlier failures
// have another origin, or affected only some of its locations. silent is the last report of a lost location.
func (c *cause) floors(silent time.Time) []time.Time {
	const probeSpread = 30 * time.Second // checks notice the same failure up to one interval apart
	switch {
	case c.Kind == api.CauseLocation && len(c.onsets) > 0:
		return []time.Time{silent, c.gateway, slices.MaxFunc(c.onsets, time.Time.Compare).Add(-probeSpread)}
	case len(c.firstIn) > 1:
		return []time.Time{slices.MaxFunc(slices.Collect(maps.Values(c.firstIn)), time.Time.Compare)}
	}
	return []time.Time{silent}
}

// began returns the first onset that is not clearly before a floor, or else the first of all. It skips a
// floor that follows every onset, such as a silence that is only known since this node started.
func (c *cause) began(floors []time.Time) *time.Time {
	const slack = 5 * time.Second
	if len(c.onsets) == 0 {
		return nil
	}
	slices.SortFunc(c.onsets, time.Time.Compare)
	for _, floor := range floors {
		i := slices.IndexFunc(c.onsets, func(t time.Time) bool { return t.Add(slack).After(floor) })
		if i >= 0 && !floor.IsZero() {
			return api.Instant(c.onsets[i])
		}
	}
	return api.Instant(c.onsets[0])
}

// summarize describes a failure by its cause, instead of by one of its problems.
func (g *grouping) summarize(c *cause) {
	_, name, _ := strings.Cut(c.ID, "/")
	in := ""
	if len(c.Locations) > 0 {
		in = " in " + configs.Listed(c.Locations)
	}
	var silent time.Time
	switch c.Failure = true; c.Kind {
	case api.CauseLocation:
		g.summarizeLocation(c, routing.LocationName(name))
		silent = g.silent[routing.LocationName(name)]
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
	floors := c.floors(silent)
	for _, p := range c.problems {
		if p.Since != nil {
			c.addFailure("", *p.Since)
		}
	}
	c.Since = c.began(floors)
}

func (g *grouping) summarizeLocation(c *cause, at routing.LocationName) {
	switch name := string(at); {
	case g.Assess(at).Lost():
		c.Summary = name + " is down in a drill"
	case g.isSilent(at):
		c.Summary = name + " is unreachable"
		if c.OwnView {
			c.Summary += " from " + configs.Listed(g.ownSide())
			c.Advice = "This node cannot reach a majority of the locations and may itself be cut off. Check from another location."
		}
	default:
		c.Summary = name + " is down"
	}
}

// ownSide returns the locations whose nodes report.
func (g *grouping) ownSide() (names []string) {
	for _, n := range g.nodes {
		if n.Silent.IsZero() {
			names = append(names, string(n.Location))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
