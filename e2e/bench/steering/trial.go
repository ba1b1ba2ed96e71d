package main

import (
	"slices"

	"meridian/routing"
	"meridian/routing/outlier"
)

const (
	detectTime = 10 // until DNS withdraws a lost region, and until another controller takes over
	outageTime = 15 * minute
	returnTime = 30 * minute // the longest wait for the shares to return to zero
)

// overload holds the percentages of first attempts that exceed a region's capacity, out of those
// that reach a survivor.
type overload struct{ optimum, dns, relayed float64 }

// addOverload adds the current second. Any region may serve any client, so the optimum is the
// amount by which the total demand exceeds the total capacity.
func (s *simulation) addOverload(o *overload, seconds float64) {
	var demand, capacity, dns, relayed float64
	for i := range s.regions {
		if r := &s.regions[i]; i != s.dead {
			demand, capacity = demand+r.demand, capacity+r.capacity
			dns, relayed = dns+max(0, r.demand-r.capacity), relayed+max(0, r.firstLoad-r.capacity)
		}
	}
	scale := 100 / max(demand, 1) / seconds
	*o = overload{o.optimum + scale*max(0, demand-capacity), o.dns + scale*dns, o.relayed + scale*relayed}
}

// loss describes the loss of one region.
type loss struct {
	early, late overload // in the first three TTLs after its withdrawal, and from then on
	swing       float64  // the widest range of a survivor's share of the arrivals after three TTLs, in points
	returned    int      // seconds from the recovery until no share is left
}

// lose takes a region away at its busiest time, and brings it back.
func lose(d *deployment, seed uint64, mode routing.SteeringMode, region int, replace bool) (out loss) {
	s := newSimulation(d, seed, mode, peakTime(d.Cities[d.cities[region]]))
	for range minute {
		s.step()
	}
	if s.dead = region; replace {
		s.controller = nil
	}
	for range detectTime {
		s.step()
	}
	if s.withdraw(region); replace {
		s.replaceController()
	}
	for range 3 * ttl {
		s.step()
		s.addOverload(&out.early, 3*ttl)
	}
	shares := make([][]float64, len(s.regions))
	for range outageTime - 3*ttl {
		s.step()
		s.addOverload(&out.late, outageTime-3*ttl)
		s.appendShares(shares)
	}
	for _, history := range slices.Delete(shares, region, region+1) {
		out.swing = max(out.swing, slices.Max(history)-slices.Min(history))
	}
	s.dead = none
	s.withdraw(none)
	for t := 1; t <= min(out.returned+2*staleTime, returnTime); t++ { // shares may come back while clients return
		if len(s.shares) > 0 {
			out.returned = t
		}
		s.step()
	}
	return out
}

func (s *simulation) appendShares(shares [][]float64) {
	total := -s.regions[s.dead].demand
	for i := range s.regions {
		total += s.regions[i].demand
	}
	for i := range s.regions {
		shares[i] = append(shares[i], 100*s.regions[i].demand/total)
	}
}

// stayHealthy returns the number of seconds with a DNS share or a move because of failures, and
// the percentage of requests that full gateways relayed.
func stayHealthy(d *deployment, seed uint64, seconds int) (shifted int, relayed float64) {
	s := newSimulation(d, seed, routing.SteeringApply, 0)
	for range seconds {
		s.step()
		moved := len(s.shares) > 0
		for _, m := range s.decisions.Profiles[profile].Moves {
			moved = moved || m.Phase != outlier.Normal
		}
		if moved {
			shifted++
		}
		for i := range s.regions {
			relayed += 100 * s.regions[i].received / meanRate / float64(seconds)
		}
	}
	return shifted, relayed
}
