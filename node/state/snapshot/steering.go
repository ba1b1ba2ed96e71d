package snapshot

import (
	"cmp"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/routing"
	"meridian/routing/steering"
)

// Steer adds the DNS shares of automatic steering, for the profiles that apply it. It must be
// called before a snapshot is built, and replaces the shares of an earlier call.
func (f *Folding) Steer(shares steering.Shares) {
	f.Shares, f.overrides.steered = shares, map[routing.EndpointID]routing.Steered{}
	f.addShares(shares)
	f.addShares(f.Warming)
}

// addShares gives each endpoint the larger of its present share and the new one.
func (f *Folding) addShares(shares steering.Shares) {
	for t, share := range shares {
		if id, known := f.Structure.ProfileID(t.Profile); known && f.SteeringMode(id) == routing.SteeringApply {
			for _, endpoint := range f.EndpointsIn(t.Location, f.Parts(id)...) {
				if share.Slots > 0 {
					f.overrides.steered[endpoint] = f.overrides.steered[endpoint].Max(share)
				}
			}
		}
	}
}

// plannedSteering returns the mode that the plan gives a profile. Only services are steered, together
// with their parts.
func (g *Generation) plannedSteering(id routing.ProfileID) routing.SteeringMode {
	if !g.IsService(id) {
		return routing.SteeringOff
	}
	return g.Service.Plan.Profiles[id].Steering
}

// Steerable reports whether the routing methods of a profile leave steering any choice.
func (g *Generation) Steerable(id routing.ProfileID) bool {
	for _, part := range g.Tree(id) {
		if p := &g.Service.Plan.Profiles[part]; p.Steerable() && len(p.Endpoints) > 1 {
			return true
		}
	}
	return false
}

// HasCapacities reports whether any location has a unitCapacity.
func (g *Generation) HasCapacities() bool {
	return slices.ContainsFunc(g.Service.Regions, func(r configs.Region) bool { return r.UnitRPS > 0 })
}

// Canary reports whether a location has been enabled for less than half of its clients.
func (l *Live) Canary(location routing.LocationName) bool {
	if l.Outcome == nil {
		return false
	}
	e := l.Outcome.At(intent.Target{Object: ObjectOf("", location), Property: intent.Shed})
	_, gradual := e.By.Ramp()
	return gradual && parseShed(e.Text) > routing.Slots/2
}

// SteeringMode returns the mode in force for a profile, which decides whether any traffic is moved
// automatically. It differs from the plan in two cases. A profile only observes while an operator has
// stopped its steering. Services with steering off are observed while a ramp runs, because the ramp
// has to stop if errors rise.
func (f *Folding) SteeringMode(id routing.ProfileID) routing.SteeringMode {
	mode := f.plannedSteering(id)
	if f.SteeringStopped(id) || mode == routing.SteeringOff && f.Ramping() && f.IsService(id) {
		return routing.SteeringObserve
	}
	return mode
}

// SteeringStopped reports whether a profile has steering: apply, but an operator has stopped it.
func (f *Folding) SteeringStopped(id routing.ProfileID) bool {
	return (f.overrides.allStopped || f.overrides.stopped[id]) && f.plannedSteering(id) == routing.SteeringApply
}

// addSteeringStop adds an override to set if it stops automatic steering.
func (g *Generation) addSteeringStop(set *overrideSet, t intent.Target, e *intent.Effective) {
	if t.Property != intent.SteeringStopped || e.Text != True {
		return
	}
	if profile, one := t.Object.ProfileSteering(); !one {
		set.allStopped = true
	} else if id, known := g.Structure.ProfileID(routing.ProfileName(profile)); known {
		set.stopped[id] = true
	}
}

// SteeringStop returns the override that stops the steering of an object, or nil. If there are two,
// it returns the one that does not expire.
func (l *Live) SteeringStop(o intent.Object) *intent.Held {
	e := l.Outcome.At(intent.Target{Object: o, Property: intent.SteeringStopped})
	if e.Text != True {
		return nil
	}
	return cmp.Or(e.Layers[intent.Standing], e.By)
}

// Ramping reports whether the share of any location is growing on an operator's request.
func (f *Folding) Ramping() bool { return f.overrides.ramping }
