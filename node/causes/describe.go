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
		if c, at := byID[causeID], g.LocationOf(g.Index.Monitor[id]); c != nil {
			c.addFailure(at, onset(firstProbes[id], g.silent[at]))
			hasTargets[c] = true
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
	if !began.IsZero() && (c.Since == nil || began.Before(*c.Since)) {
		c.Since = api.Instant(began)
	}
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
		c.Summary = g.locationSummary(routing.LocationName(name))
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
}

func (g *grouping) locationSummary(at routing.LocationName) string {
	switch name := g.DisplayName(at); {
	case g.Assess(at).Lost():
		return name + " is down in a drill"
	case g.isSilent(at):
		return name + " is unreachable"
	default:
		return name + " is down"
	}
}
