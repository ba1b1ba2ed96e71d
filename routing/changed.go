package routing

import (
	"reflect"
	"slices"
)

// Changed lists the profiles in which the answer or the Reason for any client differs from prev.
// Both snapshots must have the same Plan. It compares their lookup tables and runs no queries.
func (s *Snapshot) Changed(prev *Snapshot) []ProfileID {
	if s.Structure != prev.Structure || s.generation != prev.generation {
		// The snapshots number their answers differently, so report every profile as changed.
		return slices.Sorted(slices.Values(s.order))
	}
	changed := make([]bool, len(s.nodes))
	for i := range s.gatewaySetStates {
		id := nodeID(len(s.plan.Profiles) + i)
		changed[id] = !s.sameTable(prev, s.tables[id], prev.tables[id])
	}
	var out []ProfileID
	for _, id := range s.order {
		if s.profile[id].answers != prev.profile[id].answers || s.differs(prev, s.tables[id], prev.tables[id], changed) {
			changed[id] = true
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// ChangeFrom returns the Change that turns the State of prev into the State of s. Both snapshots
// must have the same Plan. A nil prev stands for the initial State from NewState.
func (s *Snapshot) ChangeFrom(prev *Snapshot) *Change {
	if prev == nil {
		prev = s.emptySnapshot()
	}
	c := &Change{Profiles: map[ProfileID]Switch{}, Endpoints: map[EndpointID]EndpointState{}, Locations: map[LocationID]LocationState{}}
	for i := range s.locations {
		if !s.locations[i].equal(&prev.locations[i]) {
			c.Locations[LocationID(i)] = s.locations[i]
		}
	}
	for i, st := range s.profile {
		old := prev.profile[i]
		if st == old {
			continue
		}
		if st.override != old.override {
			c.Profiles[ProfileID(i)] = st.override
		}
		for j := range st.endpoints {
			if e := &st.endpoints[j].input; !e.Equal(&old.endpoints[j].input) {
				c.Endpoints[s.nodes[i].profile.first+EndpointID(j)] = *e
			}
		}
	}
	return c
}

// SameInputs reports whether a profile has the same configuration and state as in prev, and
// therefore the same answers. prev may have a different plan. The result is always false for a
// profile with nested profiles.
func (s *Snapshot) SameInputs(prev *Snapshot, id ProfileID) bool {
	n := s.nodes[id].profile
	old, known := prev.profiles[n.Name]
	if !known || n.height > 0 || s.clients != prev.clients || s.exploreThreshold != prev.exploreThreshold ||
		s.profile[id].override != prev.profile[old].override ||
		!slices.Equal(s.plan.Locations, prev.plan.Locations) || !reflect.DeepEqual(&s.plan.Profiles[id], &prev.plan.Profiles[old]) {
		return false
	}
	for i, l := range n.homes {
		if !s.profile[id].endpoints[i].input.Equal(&prev.profile[old].endpoints[i].input) ||
			l != NoLocation && !s.locations[l].equal(&prev.locations[l]) {
			return false
		}
	}
	return true
}

// differs reports whether a lookup table, or any table that it leads to, has changed. a is the
// table in s, and b is the table in prev. changed holds the results for nested profiles and gateway
// sets, indexed by nodeID.
func (s *Snapshot) differs(prev *Snapshot, a, b *lookupTable, changed []bool) bool {
	return !s.sameTable(prev, a, b) || a.anyOption(func(o option) bool {
		id, isNode := o.choice.node()
		if i, isGroup := id.group(); isNode && isGroup {
			return s.differs(prev, a.groups[i], b.groups[i], changed)
		}
		return isNode && changed[id]
	})
}

// anyOption reports whether match returns true for any routing result stored in the table.
func (p *lookupTable) anyOption(match func(option) bool) bool {
	switch p.kind {
	case tableFixed:
		return match(p.fixed)
	case tableByRange:
		return slices.ContainsFunc(p.ranges[IPv4].options, match) || slices.ContainsFunc(p.ranges[IPv6].options, match)
	case tableSplit, tableByFamily, tableSparing:
		return slices.ContainsFunc(p.split.parts, func(part *lookupTable) bool { return part.anyOption(match) })
	case tableByClass, tableWeighted, tableSpread, tableRing:
	}
	return slices.ContainsFunc(p.options, match)
}

// sameTable reports whether table a from s makes the same decisions as table b from prev.
func (s *Snapshot) sameTable(prev *Snapshot, a, b *lookupTable) bool {
	return a == b || a.kind == b.kind && slices.Equal(a.options, b.options) && s.sameDistribution(prev, a, b)
}

// sameDistribution reports whether table a from s and table b from prev divide clients among their
// results in the same way. The tables must be of the same kind.
func (s *Snapshot) sameDistribution(prev *Snapshot, a, b *lookupTable) bool {
	switch a.kind {
	case tableByClass:
		return slices.Equal(s.proj[a.proj].options, prev.proj[b.proj].options) && slices.Equal(s.proj[a.proj].explore, prev.proj[b.proj].explore)
	case tableWeighted:
		return a.weights.mask == b.weights.mask && slices.Equal(a.weights.slots.weight, b.weights.slots.weight)
	case tableSpread:
		return slices.Equal(a.hashes, b.hashes)
	case tableRing:
		return sameWindows(a.windows, b.windows)
	case tableByRange:
		return sameRanges(&a.ranges[IPv4], &b.ranges[IPv4]) && sameRanges(&a.ranges[IPv6], &b.ranges[IPv6])
	case tableSplit, tableByFamily, tableSparing:
		return a.split.sticky == b.split.sticky && a.split.drains == b.split.drains &&
			slices.Equal(a.split.cuts, b.split.cuts) &&
			slices.EqualFunc(a.split.parts, b.split.parts, func(x, y *lookupTable) bool { return s.sameTable(prev, x, y) })
	case tableFixed:
	}
	return a.fixed == b.fixed
}

func sameWindows(a, b *windows) bool {
	return slices.Equal(a.ids[IPv4], b.ids[IPv4]) && slices.Equal(a.ids[IPv6], b.ids[IPv6]) && a.reason == b.reason
}

func sameRanges(a, b *ranges) bool {
	return slices.Equal(a.start, b.start) && slices.Equal(a.options, b.options)
}
