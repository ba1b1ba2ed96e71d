package replay

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Limits of the search for events.
// A group of name servers lists at most maxCauses causes.
const (
	maxCauses       = 16
	eventsPerSearch = 200
	causesTimeout   = 3 * time.Second
)

// cause selects the events that can explain why an endpoint was not fully available.
type cause struct {
	kinds    []string
	subjects []intent.Object

	drillOf string // a location; replaces subjects
	profile string // empty if the drill covers the whole location
}

func override(subjects ...intent.Object) cause {
	return cause{kinds: []string{catalogue.Switched}, subjects: subjects}
}

func drill(location, profile string) cause {
	return cause{kinds: []string{catalogue.DrillStarted}, drillOf: location, profile: profile}
}

// addCauses adds the causes for a profile and its nested profiles.
func (g *group) addCauses(l *snapshot.Live, root routing.ProfileID) {
	for _, id := range l.Tree(root) {
		p := &l.Structure.Plan().Profiles[id]
		g.addCauseIf(l.Snapshot.ProfileSwitch(id) != routing.On, override(intent.ProfileObject(string(p.Name))))
		for i := range p.Endpoints {
			g.addEndpointCauses(l, root, id, i)
		}
	}
}

func (g *group) addEndpointCauses(l *snapshot.Live, root, profile routing.ProfileID, i int) {
	profiles := l.Structure.Plan().Profiles
	p, e := &profiles[profile], &profiles[profile].Endpoints[i]
	id, _ := l.Structure.EndpointID(p.Name, e.Name)
	state, home := l.Snapshot.EndpointState(id), string(e.Home())
	location := intent.LocationObject(home)
	own := []intent.Object{
		intent.EndpointObject(string(p.Name), string(e.Name)),
		intent.ProfileLocationObject(string(p.Name), home), intent.ProfileLocationObject(string(profiles[root].Name), home),
	}
	g.addCauseIf(state.HasOverride(), override(own...))
	g.addCauseIf(state.InDrill, drill(home, string(profiles[root].Name)))
	g.addCauseIf(state.Steered.Slots > 0, cause{
		kinds:    []string{catalogue.LocationAvoided, catalogue.LocationReturning, catalogue.LoadShifted, catalogue.OverCapacity, catalogue.NoRoom, catalogue.SteeringEnded},
		subjects: append(own, location),
	})
	g.addCauseIf(state.Role == routing.Standby || state.Role == routing.Excluded, cause{
		kinds: []string{catalogue.ActiveLocationChanged}, subjects: []intent.Object{intent.ProfileObject(string(p.Name))},
	})
	targets := l.TargetsOf(profile, i)
	if at, known := l.Structure.LocationID(e.Home()); known {
		state := l.Snapshot.LocationState(at)
		g.addCauseIf(state.HasOverride(), override(location))
		g.addCauseIf(state.InDrill, drill(home, ""))
		if e.OwnHealth {
			targets = slices.Concat(targets, l.TargetsOfGateways(e.Home()))
		}
	}
	failing := l.Snapshot.EndpointStatus(id) == routing.Degraded || l.AssessEndpoint(id).Reason == snapshot.ReasonDegraded
	for _, target := range targets {
		g.addCauseIf(failing, cause{
			kinds: []string{catalogue.TargetUp, catalogue.TargetDown, catalogue.Switched}, subjects: []intent.Object{intent.TargetObject(string(target))},
		})
	}
}

func (g *group) addCauseIf(applies bool, c cause) {
	if applies && len(g.causes) < maxCauses && !slices.ContainsFunc(g.causes, func(other cause) bool { return reflect.DeepEqual(c, other) }) {
		g.causes = append(g.causes, c)
	}
}

// concerns ignores the kind of the event, which api.EventQuery.Visible does not get.
func (c cause) concerns(e *api.Event) bool {
	if c.drillOf != "" {
		return strings.HasPrefix(e.Subject, "drill/") && slices.Contains(e.Locations, c.drillOf) &&
			(c.profile == "" && len(e.Profiles) == 0 || slices.Contains(e.Profiles, c.profile))
	}
	return slices.Contains(c.subjects, intent.Object(e.Subject))
}

// latest returns the latest matching event, or nil. It prefers those that one of the nodes has
// recorded, because the sides of a partition see different events.
func (c cause) latest(events []api.Event, nodes []string) (ofOthers *api.Event) {
	for i := range slices.Backward(events) {
		switch e := &events[i]; {
		case !c.concerns(e) || !slices.Contains(c.kinds, e.Kind):
		case slices.ContainsFunc(nodes, func(n string) bool { return slices.Contains(e.Nodes, n) }):
			return e
		case ofOthers == nil:
			ofOthers = e
		}
	}
	return ofOthers
}

// takeEvents replaces causes with their latest events, and returns the remaining ones.
func (g *group) takeEvents(events []api.Event) []cause {
	g.causes = slices.DeleteFunc(g.causes, func(c cause) bool {
		e := c.latest(events, g.Nodes)
		if e != nil && e.Kind != catalogue.TargetUp && e.Kind != catalogue.SteeringEnded &&
			!slices.ContainsFunc(g.Causes, func(other api.Event) bool { return reflect.DeepEqual(*e, other) }) {
			g.Causes = append(g.Causes, *e)
		}
		return e != nil
	})
	slices.SortStableFunc(g.Causes, func(a, b api.Event) int { return a.At.Compare(b.At) })
	return g.causes
}

// findCauses adds the latest event for each cause to the groups, and returns notes on missing ones.
// It searches again if the events of some causes may have displaced those of the others.
// A cause has no event if that has expired, or if the plan itself disables the endpoint.
func (r *Replayer) findCauses(ctx context.Context, at time.Time, groups []*group) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, causesTimeout)
	defer cancel()
	found, searched := api.Events{More: true}, 0
	for {
		var pending []cause
		for _, g := range groups {
			pending = append(pending, g.takeEvents(found.Events)...)
		}
		if len(pending) == 0 || len(pending) == searched || !found.More {
			return nil
		}
		var err error
		found, err = r.opts.Events(ctx, api.EventQuery{Until: at, Limit: eventsPerSearch, Visible: func(e *api.Event) bool {
			return slices.ContainsFunc(pending, func(c cause) bool { return c.concerns(e) })
		}})
		if err != nil {
			return []string{"some causes may be missing, because the timeline could not be searched: " + err.Error()}
		}
		searched = len(pending)
	}
}
