package simulation

import (
	"math/bits"
	"slices"
	"strings"
	"time"
)

// simSet is a set of regions, with one bit for each.
type simSet uint

const simMaxRegions = 5

func only(r *simRegion) simSet { return 1 << r.index }

func (set simSet) has(r *simRegion) bool { return set&only(r) != 0 }

func (set simSet) String() string {
	var names []string
	for i, name := range simLocations() {
		if set&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return "[" + strings.Join(names, " ") + "]"
}

// simTopology is the true state of the network, nodes and gateways. The
// invariants rely on it instead of on what the nodes believe.
type simTopology struct {
	since        time.Time
	blocked      [simMaxRegions]simSet // by source region
	nodesDown    simSet
	gatewaysDown simSet
}

func (t simTopology) linked(a, b *simRegion) bool {
	return !t.blocked[a.index].has(b) && !t.blocked[b.index].has(a)
}

func (s *simulation) allRegions() simSet { return 1<<len(s.regions) - 1 }

// recordTopology appends the current topology to the history.
func (s *simulation) recordTopology() {
	t := simTopology{since: time.Now(), blocked: s.blocked}
	for _, r := range s.regions {
		if !r.serving() {
			t.nodesDown |= only(r)
		}
		if r.port == nil {
			t.gatewaysDown |= only(r)
		}
	}
	s.history = append(s.history, t)
	s.spreadKnowledge()
}

// during returns the topologies of the most recent period.
func (s *simulation) during(period time.Duration) []simTopology {
	for i, t := range slices.Backward(s.history) {
		if time.Since(t.since) > period {
			return s.history[i:]
		}
	}
	return s.history
}

// faultsDuring returns a topology with every fault of the most recent period.
func (s *simulation) faultsDuring(period time.Duration) (all simTopology) {
	for _, t := range s.during(period) {
		for i := range t.blocked {
			all.blocked[i] |= t.blocked[i]
		}
		all.nodesDown |= t.nodesDown
		all.gatewaysDown |= t.gatewaysDown
	}
	return all
}

// majorityReaches reports whether, throughout the most recent period, a node has
// been part of a majority of running nodes that reach each other and the target's
// gateway.
func (s *simulation) majorityReaches(member, target *simRegion, period time.Duration) bool {
	faults := s.faultsDuring(period)
	if faults.gatewaysDown.has(target) {
		return false
	}
	connected := func(set simSet) bool {
		for _, a := range s.regions {
			for _, b := range s.regions {
				if set.has(a) && (set.has(b) || b == target) && !faults.linked(a, b) {
					return false
				}
			}
		}
		return true
	}
	for set := range s.allRegions() + 1 {
		if set.has(member) && set&faults.nodesDown == 0 && 2*bits.OnesCount(uint(set)) > len(s.regions) && connected(set) {
			return true
		}
	}
	return false
}

// spreadKnowledge updates which regions may have heard of each change. It
// overestimates, because it assumes that news crosses every open link
// immediately: a region that is not in the set cannot have heard of the change.
func (s *simulation) spreadKnowledge() {
	for _, c := range s.changes {
		for range s.regions {
			for _, r := range s.regions {
				if c.mayBeKnown.has(r) {
					c.mayBeKnown |= s.allRegions() &^ s.blocked[r.index]
				}
			}
		}
	}
}
